/** A time series plot of the last hour. */

import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { showTime } from './format.ts';

/** A plot's data. Each named line has one value per time. */
export type PlotData = {
  readonly title: string;
  /** Seconds since 1970, ascending. */
  readonly times: readonly number[];
  readonly lines: readonly (readonly [name: string, values: readonly (number | null)[]])[];
  /** Formats a value. */
  readonly show: (value: number) => string;
};

const HEIGHT = 160;
/** The CSS custom properties with the line colours. */
const COLOURS = ['--first', '--second'];

/** Draws a plot that fills the available width. */
export function Plot({ title, times, lines, show }: PlotData) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const data = [times, ...lines.map(([, values]) => values)] as unknown as uPlot.AlignedData;

  // Run before paint, so that the content below does not shift.
  useLayoutEffect(() => {
    const element = container.current!;
    const style = getComputedStyle(element);
    const axis = {
      stroke: style.color,
      grid: { stroke: style.getPropertyValue('--line'), width: 1 },
    };
    const drawn = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        cursor: { y: false },
        // Leave space for half of the last time label.
        padding: [null, 28, null, null],
        series: [
          {
            label: 'time',
            value: (_: uPlot, at: number | null) => (at === null ? '–' : showTime(at)),
          },
          ...lines.map(([label], slot) => ({
            label,
            stroke: colourOf(element, COLOURS[slot] ?? '--first'),
            width: 1.5,
            points: {
              size: 4,
              filter: ({ data }: uPlot, line: number) => isolatedPoints(data[line]!),
            },
            value: (_: uPlot, value: number | null) => (value === null ? '–' : show(value)),
          })),
        ],
        axes: [
          { ...axis, space: 75, values: (_, splits) => splits.map(showTime) },
          { ...axis, size: 64, values: (_, splits) => splits.map(show) },
        ],
        scales: { y: { range: (_, __, highest) => [0, highest > 0 ? highest * 1.1 : 1] } },
      },
      data,
      element,
    );
    plot.current = drawn;
    const observer = new ResizeObserver(() => {
      drawn.setSize({ width: element.clientWidth, height: HEIGHT });
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      drawn.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(data), [times]);

  return (
    <figure>
      <figcaption>{title}</figcaption>
      <div ref={container} />
    </figure>
  );
}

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
