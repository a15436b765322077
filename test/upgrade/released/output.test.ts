/** The log events and the piped output that scripts read are those of the previous release. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { PROGRAM } from '../../support/program.ts';
import { stringsOf } from '../../support/released/log-events.ts';
import { type PipedOutput, pipedOutput } from '../../support/released/piped-output.ts';
import { PREVIOUS, recordPath } from '../../support/released/releases.ts';

/** Warnings of a situation that can no longer occur. The changelog names them. */
const REMOVED_EVENTS: readonly string[] = [];

function recorded<T>(file: string): T {
  return JSON.parse(readFileSync(recordPath(PREVIOUS, file), 'utf8'));
}

t.test('no log event has been renamed or removed', async (t) => {
  const today = stringsOf(resolve(import.meta.dirname, '../../..'));
  const missing = recorded<string[]>('events.json').filter((event) => !today.has(event));
  t.strictSame(missing, REMOVED_EVENTS.toSorted());
});

t.test('piped text keeps its lines, and JSON its fields', async (t) => {
  const today = await pipedOutput(t, PROGRAM);
  for (const [line, form] of Object.entries(recorded<PipedOutput>('piped.json'))) {
    const now = today[line]!;
    t.strictSame(
      line.endsWith('json') ? form.filter((path) => now.includes(path)) : now,
      form,
      line,
    );
  }
});
