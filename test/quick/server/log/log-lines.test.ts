/** Formatting log events as human-readable lines. */

import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import type { LogFields, LogLevel } from '../../../../include/log.ts';
import { createLineFormat, EVENT_FORMATTERS } from '../../../../src/server/log/log-lines.ts';

const NOON = new Date(2026, 11, 1, 12, 0, 0, 7);

function line(level: LogLevel, event: string, fields: LogFields): string {
  return createLineFormat(1, 'plain')(level, event, fields, NOON);
}

const address = '127.0.0.1:7001';
const lines: readonly (readonly [LogLevel, string, LogFields, string])[] = [
  [
    'warn',
    'peer offline',
    { peer: 0, address, reason: `${address} closed the connection` },
    'WARN peer offline: node 0 (closed the connection)',
  ],
  [
    'warn',
    'peer cannot be reached',
    { peer: 0, address, reason: `${address}: connection refused: is a node running there?` },
    'WARN peer cannot be reached: node 0 (connection refused: is a node running there?)',
  ],
  ['info', 'leader lost', { term: 4 }, 'leader lost in term 4'],
  ['info', 'vote', { candidate: 0, term: 2, granted: true }, 'vote for node 0 in term 2'],
  ['info', 'vote', { candidate: 0, term: 2, granted: false }, 'vote refused to node 0 in term 2'],
  ['info', 'became follower', { term: 2, reason: 'why' }, 'became follower in term 2 (why)'],
  ['info', 'handing leadership over', { target: 2 }, 'handing leadership over to node 2'],
  [
    'info',
    'configuration',
    { index: 3, voters: [0, 1], outgoing: [], learners: [2] },
    'configuration: voters 0, 1; learners 2',
  ],
  ['error', 'odd', { path: 'a b', size: 3, none: undefined }, 'ERROR odd  path=a b  size=3'],
  ['info', 'odd', { said: 'x\x1b[2J\ny' }, 'odd  said=x\\x1b[2J\\ny'],
];
for (const [level, event, fields, text] of lines) {
  t.test(`an event is formatted as ${JSON.stringify(text)}`, async (t) => {
    t.equal(line(level, event, fields), `12:00:00.007 node 1  ${text}\n`);
  });
}

t.test('a stack trace is printed after the line of its event', async (t) => {
  const fields = { reason: 'broken', stack: 'Error: broken\n    at here' };
  const text = 'ERROR node failed  reason=broken\nError: broken\n    at here\n';
  t.equal(line('error', 'node failed', fields), `12:00:00.007 node 1  ${text}`);
});

t.test('every event that has a formatter is named elsewhere in the source', async (t) => {
  const root = resolve(import.meta.dirname, '../../../../src');
  const sources = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('log-lines.ts'))
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
  for (const event of EVENT_FORMATTERS.keys()) t.match(sources, `'${event}'`);
});
