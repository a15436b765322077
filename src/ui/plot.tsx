/** A time series plot. */

import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { showTime } from './format.ts';

/** A plot's data. Each named line has one value per time. */
export type PlotData = {
  readonly title: string;
  /** The width of the time axis, which ends at the newest time. */
  readonly rangeSeconds: number;
  /** Seconds since 1970, ascending. */
  readonly times: readonly number[];
  readonly lines: readonly (readonly [name: string, values: readonly (number | null)[]])[];
  /** Formats a value. */
  readonly show: (value: number) => string;
};

const HEIGHT = 130;
/** The number of line colours, which the style sheet defines as `--line-0` and so on. */
const COLOUR_COUNT = 7;

const colourProperty = (slot: number): string => `--line-${slot % COLOUR_COUNT}`;

/** Draws a plot. Its legend shows the newest values, or those under the pointer. */
export function Plot(props: PlotData) {
  const { title, times, lines, show } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const pointed = useSignal<number | undefined>(undefined);
  const data = [times, ...lines.map(([, values]) => values)] as unknown as uPlot.AlignedData;

  // Run before paint, so that the content below does not shift.
  useLayoutEffect(() => {
    const element = container.current!;
    const onCursor = ({ cursor }: uPlot): void => {
      pointed.value = cursor.idx ?? undefined;
    };
    const options = { ...optionsOf(element, props), hooks: { setCursor: [onCursor] } };
    const drawn = new uPlot(options, data, element);
    plot.current = drawn;
    const observer = new ResizeObserver(() => {
      drawn.setSize({ width: element.clientWidth, height: HEIGHT });
    });
    observer.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    const redraw = (): void => drawn.redraw();
    scheme.addEventListener('change', redraw);
    return () => {
      scheme.removeEventListener('change', redraw);
      observer.disconnect();
      drawn.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(data), [times]);

  const at = Math.min(pointed.value ?? times.length, times.length - 1);
  return (
    <figure>
      <figcaption>
        {title} <time class="quiet">{showTime(times[at] ?? 0)}</time>
      </figcaption>
      <div class="plot" ref={container} />
      <ul class="plot-legend">
        {lines.map(([name, values], slot) => (
          <li key={name}>
            <i style={{ background: `var(${colourProperty(slot)})` }} /> {name}{' '}
            <strong>{typeof values[at] === 'number' ? show(values[at]) : '–'}</strong>
          </li>
        ))}
      </ul>
    </figure>
  );
}

function optionsOf(element: HTMLElement, { lines, show, rangeSeconds }: PlotData): uPlot.Options {
  const colour = (property: string) => (): string => colourOf(element, property);
  const grid = { stroke: colour('--line'), width: 1 };
  const axis = { stroke: colour('--quiet'), grid, ticks: grid };
  const showMinute = (seconds: number): string => showTime(seconds).slice(0, 5);
  return {
    width: element.clientWidth,
    height: HEIGHT,
    cursor: { y: false, drag: { x: false } },
    legend: { show: false },
    // Leave space for half of the last time label.
    padding: [10, 20, 0, 0],
    series: [
      {},
      ...lines.map((_, slot) => ({
        stroke: colour(colourProperty(slot)),
        width: 1.5,
        points: { size: 4, filter: ({ data }: uPlot, line: number) => isolatedPoints(data[line]!) },
      })),
    ],
    axes: [
      { ...axis, size: 30, incrs: TICK_SECONDS, values: (_, splits) => splits.map(showMinute) },
      { ...axis, size: 68, values: (_, splits) => splits.map(show) },
    ],
    scales: {
      x: { range: ({ data }) => [(data[0].at(-1) ?? 0) - rangeSeconds, data[0].at(-1) ?? 0] },
      y: { range: (_, __, highest) => [0, highest > 0 ? highest * 1.1 : 1] },
    },
  };
}

/** The possible distances between two time labels. */
const TICK_SECONDS = [60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 14_400, 21_600, 43_200];

/** Returns the indexes of values without a neighbour, which no line segment reaches. */
function isolatedPoints(values: ArrayLike<number | null | undefined>): number[] {
  const isNone = (slot: number): boolean => (values[slot] ?? null) === null;
  return Array.from(values, (_, at) => at).filter(
    (at) => !isNone(at) && isNone(at - 1) && isNone(at + 1),
  );
}

/** Resolves a CSS custom property to a colour that a canvas accepts. */
function colourOf(element: HTMLElement, property: string): string {
  element.style.color = `var(${property})`;
  const { color } = getComputedStyle(element);
  element.style.color = '';
  return color;
}
