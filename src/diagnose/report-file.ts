/**
 * The report as JSON. It can be a source of another diagnosis, which is how the directories of
 * several machines are compared.
 */

import { readSync } from 'node:fs';
import { ConflictKind } from '../../include/node.ts';
import { openFileNow } from '../base/open-file.ts';
import { printable } from '../base/printable.ts';
import { readUserBytes } from '../base/user-file.ts';
import type { Advice, Diagnosis } from './advice.ts';
import { BLANK_SOURCE, type Findings, type Source } from './facts.ts';
import type { History } from './histories.ts';

const FORMAT_VERSION = 1;

/** How every report begins. */
const PREFIX = '{"diagnosis":';

/** The content of a report. A history names its sources by their positions in `sources`. */
export type JsonReport = Advice &
  Findings & {
    readonly diagnosis: typeof FORMAT_VERSION;
    readonly histories: readonly (Pick<History, 'name' | 'clusterId' | 'id' | 'ancestors'> & {
      readonly sources: readonly number[];
    })[];
  };

/** Returns whether a JSON value has the expected type. */
type Check = (value: unknown) => boolean;

const text: Check = (value) => typeof value === 'string';
const flag: Check = (value) => typeof value === 'boolean';
const count: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const oneOf =
  (...all: readonly unknown[]): Check =>
  (value) =>
    all.includes(value);
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const list =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const record =
  (fields: Readonly<Record<string, Check>>): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));

const MEMBER = record({
  id: count,
  name: text,
  address: text,
  port: count,
  clientPort: optional(count),
  peerUrls: optional(list(text)),
  clientUrls: optional(list(text)),
  zone: optional(text),
  leaderPriority: optional(count),
});

const CONFIGURATION = record({
  voters: list(count),
  outgoing: list(count),
  learners: list(count),
  roster: optional(record({ nextId: count, members: list(MEMBER) })),
  incarnations: optional(
    record({ members: list(record({ id: count, incarnation: count, isAdmitted: flag })) }),
  ),
});

const SOURCE: { readonly [Field in keyof Source]-?: Check } = {
  kind: oneOf('member', 'directory', 'set-aside', 'snapshot', 'backup'),
  location: text,
  clusterId: text,
  bornId: text,
  history: text,
  ancestors: list(record({ history: text, index: optional(count) })),
  nodeId: optional(count),
  configuration: optional(CONFIGURATION),
  lastIndex: count,
  lastTerm: optional(count),
  commitIndex: count,
  revision: count,
  isRevisionExact: flag,
  hasData: flag,
  claim: optional(record({ incarnation: count, isRejoining: flag })),
  conflict: optional(
    record({ kind: oneOf(...Object.values(ConflictKind)), peer: count, history: text }),
  ),
  walFault: text,
  storeFault: text,
  startFault: optional(text),
  isInUse: flag,
  running: optional(
    record({
      role: text,
      leader: optional(count),
      version: text,
      alarms: list(text),
      wait: optional(record({ kind: optional(text), reason: text, remedy: text })),
    }),
  ),
  home: optional(
    record({
      dataDir: text,
      nodeDir: text,
      walDir: optional(text),
      launcher: oneOf('serve', 'etcd'),
    }),
  ),
  timeline: text,
  currentMs: optional(count),
  replaces: optional(list(text)),
  isForked: optional(flag),
  isEncrypted: flag,
  isAutoRestored: optional(flag),
};

/** Returns the report as one line of JSON. */
export function formatJsonReport(
  { sources, unreadable }: Findings,
  { histories, advice }: Diagnosis,
): string {
  const grouped = histories.map(({ name, clusterId, id, ancestors, sources: own }) => {
    return { name, clusterId, id, ancestors, sources: own.map((each) => sources.indexOf(each)) };
  });
  const report: JsonReport = {
    diagnosis: FORMAT_VERSION,
    ...advice,
    histories: grouped,
    sources,
    unreadable,
  };
  return `${printable(JSON.stringify(report))}\n`;
}

/**
 * Returns the sources in a report, or undefined if the file is not one.
 *
 * @throws Error if it is a report that cannot be used
 */
export function readJsonReport(path: string): Findings | undefined {
  const start = Buffer.alloc(PREFIX.length);
  using file = openFileNow(path, 'r');
  readSync(file.fd, start);
  if (start.toString() !== PREFIX) return undefined;
  const { diagnosis, sources } = JSON.parse(readUserBytes(path).toString());
  if (diagnosis !== FORMAT_VERSION || !list(record(SOURCE))(sources)) {
    throw new Error('the report is altered, or from another release: create it again');
  }
  const read = (sources as Source[]).map((source) => ({ ...BLANK_SOURCE, ...source }));
  return { sources: read, unreadable: [] };
}
