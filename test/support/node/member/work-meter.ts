/**
 * Counts the work that this thread does per event-loop iteration: one unit for each function call
 * and each pass through a loop in src/. The count does not depend on the machine's speed or load.
 *
 * A module hook adds the counters to the source, so only modules that are loaded after this one
 * count. V8's block coverage would give the same numbers, but takes 10 ms per reading.
 */

import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type AnyNode, parse } from 'acorn';

const SOURCE = new URL('../../../../src/', import.meta.url).href;

const BUSIEST_COUNT = 20;

/** The file and line of each counter. */
const places: string[] = [];
const counts = new Uint32Array(65_536);

/** `total` is all work so far. */
export const meter = { counts, total: 0 };
Object.assign(globalThis, { workMeter: meter });

registerHooks({
  load: (url, context, load) => {
    const loaded = load(url, context);
    if (!url.startsWith(SOURCE)) return loaded;
    const source = stripTypeScriptTypes(String(loaded.source));
    return { format: 'module', source: withCounters(source, url.slice(SOURCE.length)) };
  },
});

/** Returns JavaScript source with a counter in the body of each function and loop. */
function withCounters(source: string, file: string): string {
  const insertions: [offset: number, text: string][] = [];
  const visit = (node: AnyNode): void => {
    const isCounted = /^(For|While|DoWhile|Function|ArrowFunction)/.test(node.type);
    const body = isCounted && 'body' in node ? (node.body as AnyNode) : undefined;
    const slot = body && places.push(`${file}:${node.loc!.start.line}`) - 1;
    const count = `workMeter.total++,workMeter.counts[${slot}]++`;
    const [before, after] = node.type.startsWith('Arrow')
      ? [`(${count},`, ')']
      : [`{${count};`, '}'];
    if (body?.type === 'BlockStatement') insertions.push([body.start + 1, `${count};`]);
    else if (body) insertions.push([body.start, before]);
    for (const child of Object.values(node).flat()) if (child?.type) visit(child);
    if (body && body.type !== 'BlockStatement') insertions.push([body.end, after]);
  };
  visit(parse(source, { ecmaVersion: 'latest', sourceType: 'module', locations: true }));
  let copied = 0;
  const pieces = insertions
    .sort((a, b) => a[0] - b[0])
    .map(([offset, text]) => {
      const piece = source.slice(copied, offset) + text;
      copied = offset;
      return piece;
    });
  return pieces.join('') + source.slice(copied);
}

/** The work of one event-loop iteration, and the places that did most of it. */
export type Step = { readonly work: number; readonly busiest: readonly string[] };

/** Returns the largest step until `run` has finished and an iteration has done no work. */
export async function largestStep(run: () => Promise<unknown>): Promise<Step> {
  const used = counts.subarray(0, places.length).fill(0);
  let largest = { work: 0, counts: used.slice() };
  let before = meter.total;
  let isSettled = false;
  const running = run();
  void Promise.allSettled([running]).then(() => {
    isSettled = true;
    // The loop below may be waiting for an iteration.
    return nextIteration();
  });
  for (let work = 0; work > 0 || !isSettled; used.fill(0)) {
    // Without `ref`, the event loop still sleeps while the member waits for its disk.
    await nextIteration(undefined, { ref: isSettled });
    [work, before] = [meter.total - before, meter.total];
    if (work > largest.work) largest = { work, counts: used.slice() };
  }
  await running;
  const busiest = [...largest.counts.entries()].sort((a, b) => b[1] - a[1]).slice(0, BUSIEST_COUNT);
  return {
    work: largest.work,
    busiest: busiest.map(([slot, count]) => `${places[slot]}: ${count}`),
  };
}
