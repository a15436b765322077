/** Checks measured ratios against expected.json, or records them there. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fallenBehind, type Line, type Ratios, ratiosOf } from './ratios.ts';

const PATH = new URL('./expected.json', import.meta.url);

/** Records the ratios of the given rows and keeps those of all other rows. */
export function recordRatios(lines: readonly Line[]): void {
  const recorded = readRecorded();
  for (const [system, ratios] of Object.entries(ratiosOf(lines))) {
    recorded[system] = { ...recorded[system], ...ratios };
  }
  writeFileSync(PATH, `${JSON.stringify(recorded, undefined, 2)}\n`);
}

/**
 * Prints the rows that regressed from the recorded ratios.
 *
 * @returns true if none regressed
 * @throws Error if none of the measured rows has a recorded ratio
 */
export function checkRatios(lines: readonly Line[]): boolean {
  const recorded = readRecorded();
  const measured = ratiosOf(lines);
  const known = Object.entries(measured).flatMap(([system, ratios]) =>
    Object.keys(ratios).filter((label) => recorded[system]?.[label] !== undefined),
  );
  if (known.length === 0) throw new Error('nothing is recorded of these lines: see --record');
  const behind = fallenBehind(measured, recorded);
  for (const sentence of behind) console.log(sentence);
  console.log(`${known.length} lines compared, ${behind.length} ratios fell behind`);
  return behind.length === 0;
}

function readRecorded(): Ratios {
  return existsSync(PATH) ? JSON.parse(readFileSync(PATH, 'utf8')) : {};
}
