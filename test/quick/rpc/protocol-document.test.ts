/** The protocol page matches the code: the real codec reads and writes its examples. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import * as kvstore from '../../../include/kvstore.ts';
import { CoreMessageType } from '../../../include/node.ts';
import * as rpc from '../../../include/rpc.ts';
import { FrameType, KvorumError } from '../../../include/rpc.ts';
import {
  PROTOCOL_PAGES,
  PROTOCOL_TABLES,
  withProtocolTables,
} from '../../../scripts/docs/protocol.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';
import { framesOf } from '../../support/rpc/frames.ts';
import { SAMPLES } from '../../support/rpc/samples.ts';

const document = PROTOCOL_PAGES.map((path) => readFileSync(path, 'utf8')).join('\n');

t.test('every generated table is present and up to date', async (t) => {
  for (const name of PROTOCOL_TABLES.keys()) {
    t.ok(document.includes(`<!-- generated: ${name} -->`), name);
  }
  t.equal(document, withProtocolTables(document), 'if this fails, run `make docs`');
});

type Example = { readonly name: string; readonly bytes: Buffer; readonly says: string };

/** Splits a block into its hex lines and the JSON that follows them. */
function splitBlock(block: string): { hex: string; says: string } {
  const lines = block.trimEnd().split('\n');
  const isHex = (line: string): boolean => /^[0-9a-f]{2}( [0-9a-f]{2})*( HEADER)?$/.test(line);
  const hex = lines.filter(isHex).join('').replaceAll(' ', '');
  return { hex, says: lines.filter((line) => !isHex(line)).join('') };
}

/** The reply header, which the examples abbreviate as HEADER. */
const header = splitBlock(/```header\n([\s\S]*?)```/.exec(document)![1]!);

const moreExamples = readFileSync(
  new URL('../../support/rpc/example-frames.md', import.meta.url),
  'utf8',
);

const examples: Example[] = [
  ...(document + moreExamples).matchAll(/```frame (.*)\n([\s\S]*?)```/g),
].map(([, name, block]) => {
  const { hex, says } = splitBlock(block!);
  const bytes = Buffer.from(hex.replace('HEADER', header.hex), 'hex');
  return { name: name!, bytes, says: says.replace('HEADER', header.says) };
});

/** A decoded value as the document shows it. */
function shown(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (Buffer.isBuffer(value)) {
    const text = value.toString('latin1');
    return /^[\x20-\x7e]*$/.test(text) ? text : `0x${value.toString('hex')}`;
  }
  if (value instanceof KvorumError) return { code: value.code, text: value.message };
  if (Array.isArray(value)) return value.map(shown);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, field]) => field !== undefined)
      .map(([name, field]) => [name, shown(field)]),
  );
}

for (const { name, type, write, decode } of SAMPLES) {
  t.test(`the example of ${name} matches the codec`, async (t) => {
    const example = examples.find((candidate) => candidate.name === name);
    t.ok(example !== undefined, 'there is one');
    const { bytes, says } = example!;
    const frames = framesOf(bytes);
    t.equal(frames.length, 1);
    const { body, id } = frames[0]!;
    t.equal(frames[0]!.type, type);
    const value = decode(body, 0, body.length);
    t.strictSame(says === '' ? undefined : JSON.parse(says), shown(value));
    t.equal(bytesOf((writer) => write(writer, id, value)).toString('hex'), bytes.toString('hex'));
  });
}

t.test('there is exactly one example per frame', async (t) => {
  t.strictSame(examples.map(({ name }) => name).sort(), SAMPLES.map(({ name }) => name).sort());
});

/** Rows of all tables, as lists of cells. */
const rows = document
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) => line.slice(2, -2).split(' | '));

t.test('the tables of types and requests have every frame and message once', async (t) => {
  // The table of requests spells LeaseGrant as [LEASE_GRANT](#lease_grant).
  const plain = (name: string): string => name.replace(/\(.*\)|[[\]_]/g, '').toLowerCase();
  const listed = rows.filter(([cell]) => /^0x[0-9a-f]{2}$/.test(cell!));
  const defined = Object.entries({ ...FrameType, ...CoreMessageType });
  t.strictSame(
    listed.map(([type, name]) => `${plain(name!)} ${Number(type)}`).sort(),
    defined.map(([name, type]) => `${plain(name)} ${type}`).sort(),
  );
});

const headers: Readonly<Record<string, unknown>> = { ...rpc, ...kvstore };

t.test('the table of limits matches the constants in include/', async (t) => {
  const limits = rows.filter(([name]) => /^[A-Z][A-Z0-9]*_[A-Z0-9_]+$/.test(name!));
  t.ok(limits.length > 10);
  for (const [name, value] of limits) {
    t.equal(Number(value), headers[name!], name!);
  }
});
