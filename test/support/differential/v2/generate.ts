/**
 * Generates random sequences of valid and invalid v2 requests with all their parameters. They use
 * few paths, so that requests interact.
 *
 * These cases are excluded:
 * - Streams from an old index, because etcd delivers only their first event.
 * - Past events of hidden names in a directory, which etcd delivers although it hides live ones.
 * - Expiry, because timing differs between the sides. fixed.ts has one such case.
 */

import type { Random } from '../../../../src/base/random.ts';
import type { AskStep, V2Sequence, V2Step, WatchStep } from './steps.ts';
import { PATHS, TTLS, VALUES } from './words.ts';

/** Invalid and empty parameters. */
const STRANGE = [
  ...['ttl=', 'ttl=-1', 'ttl=1.5', 'ttl=x', 'prevIndex=', 'prevIndex=-3', 'prevIndex=x'],
  ...['prevValue=', 'prevExist=', 'prevExist=maybe', 'dir=', 'dir=yes', 'recursive=2'],
  ...['quorum=x', 'sorted=x', 'stream=x', 'wait=x', 'wait=true', 'waitIndex=x', 'refresh=true'],
  ...['refresh=', 'noValueOnSuccess=x', 'value=%zz', 'a;b=1', '=', '&&', 'unknown=1'],
  ...['prevExist=T', 'dir=1', 'recursive=t', 'value=first&value=second', 'prevIndex=00$1'],
];

/** Generates a random sequence. */
export function generateV2(random: Random): V2Sequence {
  const steps: V2Step[] = [];
  const count = 4 + random.below(random.below(3) === 0 ? 60 : 20);
  while (steps.length < count) steps.push(anyStep(random, steps.length));
  return steps;
}

function anyStep(random: Random, done: number): V2Step {
  const choice = random.below(100);
  if (choice < 10) return watch(random, done);
  const step = choice < 60 ? put(random, done) : choice < 67 ? post(random) : other(random, done);
  if (random.below(12) > 0) return step;
  const strange = pick(random, STRANGE);
  // This would turn the request into a watch, which gets no immediate response.
  if (strange === 'wait=true' && step.method === 'GET') return step;
  return { ...step, query: step.query === undefined ? strange : `${strange}&${step.query}` };
}

function pick<T>(random: Random, list: readonly T[]): T {
  return list[random.below(list.length)]!;
}

/** Picks random parameters, each with a probability of 1 in its number. */
function some(random: Random, parts: readonly (readonly [number, () => string])[]): string[] {
  return parts.flatMap(([times, part]) => (random.below(times) === 0 ? [part()] : []));
}

function anyPath(random: Random, done: number): string {
  const choice = random.below(40);
  if (choice === 0) return '/';
  if (choice === 1) return `/q/#${1 + random.below(done + 1)}`;
  return choice === 2 ? `${pick(random, PATHS)}/` : pick(random, PATHS);
}

const anyTtl = (random: Random) => () => `ttl=${pick(random, TTLS)}`;
const flag = (name: string) => () => `${name}=true`;

function conditions(random: Random, done: number): string[] {
  return some(random, [
    [6, () => `prevExist=${random.below(2) === 0}`],
    [8, () => `prevValue=${pick(random, ['one', 'two', 'three'])}`],
    [10, () => `prevIndex=$${random.below(done + 2)}`],
  ]);
}

/** Generates a PUT with its parameters in the query or in a form. */
function put(random: Random, done: number): AskStep {
  const parts = [
    ...some(random, [
      [6, flag('dir')],
      [6, anyTtl(random)],
      [12, flag('refresh')],
      [16, flag('noValueOnSuccess')],
    ]),
    ...conditions(random, done),
  ];
  if (!parts.includes('refresh=true')) parts.push(`value=${pick(random, VALUES)}`);
  const path = anyPath(random, done);
  const form = parts.filter(() => random.below(3) > 0);
  const query = parts.filter((part) => !form.includes(part)).join('&');
  return { method: 'PUT', path, ...(query === '' ? {} : { query }), form: form.join('&') };
}

function post(random: Random): AskStep {
  const parts = [`value=${pick(random, VALUES)}`];
  parts.push(
    ...some(random, [
      [5, flag('dir')],
      [5, anyTtl(random)],
      [9, flag('refresh')],
    ]),
  );
  const path = random.below(3) > 0 ? '/q' : pick(random, PATHS);
  return { method: 'POST', path, form: parts.join('&') };
}

function other(random: Random, done: number): AskStep {
  const path = anyPath(random, done);
  if (random.below(3) === 0) {
    const parts = some(random, [
      [3, flag('dir')],
      [3, flag('recursive')],
      [20, flag('quorum')],
    ]);
    parts.push(...conditions(random, done));
    return { method: 'DELETE', path, ...(parts.length === 0 ? {} : { query: parts.join('&') }) };
  }
  const parts = some(random, [
    [3, flag('recursive')],
    [3, flag('sorted')],
    [5, flag('quorum')],
  ]);
  const method = random.below(12) === 0 ? 'HEAD' : 'GET';
  return { method, path, ...(parts.length === 0 ? {} : { query: parts.join('&') }) };
}

function watch(random: Random, done: number): WatchStep {
  const isStream = random.below(3) === 0;
  const isOld = !isStream && random.below(2) === 0;
  const isNew = !isOld && random.below(6) === 0;
  const waitIndex = isOld ? 1 + random.below(done + 1) : isNew ? done + random.below(9) : undefined;
  const path = random.below(12) === 0 ? '/' : pick(random, PATHS);
  const isAboveHidden = path === '/' || path === '/a';
  return {
    watch: path,
    isRecursive: random.below(2) === 0 && !(isOld && isAboveHidden),
    isStream: isStream && !isNew,
    ...(waitIndex === undefined || waitIndex === 0 ? {} : { waitIndex }),
  };
}
