/** The log events and the piped output that scripts read are those of each earlier release. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { PROGRAM } from '../../support/program.ts';
import { stringsOf } from '../../support/released/log-events.ts';
import { type PipedOutput, pipedOutput } from '../../support/released/piped-output.ts';
import { RELEASE_NAMES, type ReleaseName, recordPath } from '../../support/released/releases.ts';

/** A later release added to this event, so a search for the old text still finds it. */
const EXTENDED_EVENTS: Readonly<Record<string, string>> = {
  'WRITES ARE NOT SYNCED: a power failure loses them': ' (--unsafe-no-fsync)',
};

/** Warnings of a hazard that a default now avoids. The changelog names them. */
const REMOVED_EVENTS = [
  'backup target not checked',
  'new cluster forced, revisions may be reused',
  'revision not bumped again',
];

/** Output in which two releases disagree. Today's follows the record of the other one. */
const SUPERSEDED = [
  '0.1 status',
  '0.1 log-level info',
  '0.2 log-level info',
  '0.4 top --interval 100ms',
];

function recorded<T>(release: ReleaseName, file: string): T {
  return JSON.parse(readFileSync(recordPath(release, file), 'utf8'));
}

t.test('no log event has been renamed or removed', async (t) => {
  const today = stringsOf(resolve(import.meta.dirname, '../../..'));
  for (const release of RELEASE_NAMES) {
    const events = recorded<string[]>(release, 'events.json');
    t.ok(events.includes('leader elected'), `the events of ${release} are on record`);
    const missing = events.filter((event) => !today.has(event + (EXTENDED_EVENTS[event] ?? '')));
    const removed = REMOVED_EVENTS.filter((event) => events.includes(event));
    t.strictSame(missing, removed, `events of ${release}`);
  }
});

t.test('piped text keeps its lines, and JSON its fields', async (t) => {
  const today = await pipedOutput(t, PROGRAM, () => true);
  for (const release of RELEASE_NAMES) {
    for (const [line, form] of Object.entries(recorded<PipedOutput>(release, 'piped.json'))) {
      const name = `${release} ${line}`;
      if (SUPERSEDED.includes(name)) continue;
      const now = today[line]!;
      t.strictSame(
        line.endsWith('json') ? form.filter((path) => now.includes(path)) : now,
        form,
        name,
      );
    }
  }
});
