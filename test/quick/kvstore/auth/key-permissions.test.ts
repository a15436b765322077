/** Compares merged permission intervals with a model that checks every rule for every key. */

import t from 'tap';
import {
  FROM_KEY,
  type KeySpan,
  NO_RANGE_END,
  type Permission,
  PermissionType,
  type Role,
} from '../../../../include/kvstore.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import {
  covers,
  endOfContainingInterval,
  mergePermissions,
  partsWithin,
} from '../../../../src/kvstore/auth/key-permissions.ts';
import { permissionOf } from '../../../support/kvstore/auth/auth-requests.ts';

/** The keys that rules may name, in order. The model also checks one key between each two. */
const NAMED = ['\0', 'a', 'a\0', 'ab', 'b', 'b\xff', 'c', '\xff', '\xff\xff'];
const KEYS = NAMED.flatMap((key) => [key, `${key}\0\0`]);

function drawSpan(random: Random): KeySpan {
  const slot = random.below(NAMED.length);
  const key = Buffer.from(NAMED[slot]!, 'latin1');
  const end = slot + 1 + random.below(NAMED.length - slot);
  const form = random.below(4);
  if (form === 0) return { key, rangeEnd: NO_RANGE_END };
  const isOpen = form === 1 || end >= NAMED.length;
  return { key, rangeEnd: isOpen ? FROM_KEY : Buffer.from(NAMED[end]!, 'latin1') };
}

function drawRole(random: Random, name: string): Role {
  const permissions = Array.from({ length: random.below(6) }, (): Permission => {
    const type = random.below(3) as PermissionType;
    return { ...drawSpan(random), type, isDenial: random.below(4) === 0 };
  });
  return { name, permissions, filtersRanges: false };
}

function isIn(key: string, span: KeySpan): boolean {
  const from = span.key.toString('latin1');
  const end = span.rangeEnd.toString('latin1');
  if (end === '') return key === from;
  return key >= from && (end === '\0' || key < end);
}

/** The reference model, which checks a single key. */
function mayRead(roles: readonly Role[], key: string): boolean {
  const rules = roles
    .flatMap(({ permissions }) => permissions)
    .filter((rule) => rule.type !== PermissionType.Write && isIn(key, rule));
  return rules.length > 0 && rules.every(({ isDenial }) => !isDenial);
}

t.test('merged intervals permit the same keys as a check of each key', async (t) => {
  let coveredCount = 0;
  for (let seed = 1; seed <= 4_000; seed += 1) {
    const random = createRandom(seed);
    const roles = [drawRole(random, 'r'), drawRole(random, 's')];
    const { read } = mergePermissions(roles);
    const asked = drawSpan(random);
    const keys = KEYS.filter((key) => isIn(key, asked));
    const readable = keys.filter((key) => mayRead(roles, key));

    const isCovered = covers(read, asked);
    if (isCovered) coveredCount += 1;
    if (isCovered !== (readable.length === keys.length)) t.fail(`seed ${seed}: covers`);
    const parts = partsWithin(read, asked);
    const found = keys.filter((key) => parts.some((part) => isIn(key, part)));
    if (found.join() !== readable.join()) t.fail(`seed ${seed}: parts`);
    for (const key of KEYS) {
      const isHeld = endOfContainingInterval(read, Buffer.from(key, 'latin1')) !== undefined;
      if (isHeld !== mayRead(roles, key)) t.fail(`seed ${seed}: holder`);
    }
  }
  t.ok(coveredCount > 400, `${coveredCount} ranges were permitted`);
});

t.test('a long chain of touching grants is merged once per set of roles', async (t) => {
  const keyOf = (slot: number): string => String(slot).padStart(3, '0');
  const roles = [0, 1].map((half) => {
    const slots = Array.from({ length: 200 }, (_, slot) => 2 * slot + half);
    const rules = slots.map((slot) => `read ${keyOf(slot)} ${keyOf(slot + 1)}`);
    const permissions = [...rules, 'deny read 300'].map(permissionOf);
    return { name: `r${half}`, permissions, filtersRanges: false };
  });
  const { read } = mergePermissions(roles);
  t.ok(covers(read, permissionOf('read 000 300')));
  t.notOk(covers(read, permissionOf('read 000 301')));
  t.equal(String(endOfContainingInterval(read, Buffer.from('301'))), '400');
  let lookups = 0;
  const counted = Object.assign([...read], {
    [Symbol.iterator]: () => {
      lookups += 1;
      return read.values();
    },
  });
  t.ok(covers(counted, permissionOf('read 000 300')));
  t.ok(lookups <= 10, `${lookups} passes over the roles`);
});

/** The rules, the requested range, and its readable parts. */
const CASES: readonly (readonly [name: string, rules: string[], asked: string, parts: string[]])[] =
  [
    ['adjacent ranges are merged', ['read a b', 'read b c'], 'read a c', ['read a c']],
    ['a one-key gap stays', ['read a b', 'read b\0 c'], 'read a c', ['read a b', 'read b\0 c']],
    ['a key closes a gap', ['read a b', 'read b', 'read b\0 c'], 'read a c', ['read a c']],
    ['an open end covers all later keys', ['read b *'], 'read a *', ['read b *']],
    ['a denial leaves a gap', ['read a *', 'deny read b c'], 'read a *', ['read a b', 'read c *']],
    ['a key can be denied', ['read a c', 'deny read b'], 'read a c', ['read a b', 'read b\0 c']],
    ['write permission does not allow reads', ['write a c'], 'read a c', []],
    ['a single key is returned without a range end', ['read b'], 'read a c', ['read b']],
  ];

for (const [name, rules, asked, parts] of CASES) {
  t.test(name, async (t) => {
    const role = { name: 'r', permissions: rules.map(permissionOf), filtersRanges: false };
    const spanOf = (text: string): KeySpan => {
      const { key, rangeEnd } = permissionOf(text);
      return { key, rangeEnd };
    };
    const { read } = mergePermissions([role]);
    t.strictSame(partsWithin(read, spanOf(asked)), parts.map(spanOf));
    t.equal(covers(read, spanOf(asked)), parts.length === 1 && parts[0] === asked);
  });
}
