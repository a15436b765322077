/**
 * How a new cluster gathers in a registry, by etcd's rules: each member registers and waits until
 * there are as many as expected, and the first that many are the cluster. Errors begin with etcd's
 * words.
 *
 * A member that is started again while others are awaited goes on waiting. Once all are there it
 * may have voted, and what it promised is in its data directory: without that it is refused.
 */

import { createHash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { MEMBER_NAME_BYTES_MAX } from '../../../include/node.ts';
import { parseEndpoint } from '../../client/routing/endpoint.ts';
import { isAddress, NODES_MAX } from '../../node/peers/nodes-conf.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { NewMember } from './new-cluster.ts';
import { type Registration, type Registry, RegistryTrouble } from './registry.ts';

/** Seconds until a registry that did not answer is asked again: twice as many each time. */
const RETRY_SECONDS_MAX = 64;

/** Who registers. */
export type Registrant = {
  readonly name: string;
  /** Where the others reach it: `http://host:port`, at least one. */
  readonly urls: readonly string[];
};

/** Whom it is told to that is waited, and how. */
export type Patience = {
  /** Takes lines about what is waited for. */
  readonly write: (text: string) => void;
  readonly pause?: (ms: number) => Promise<unknown>;
};

/** The id that a member registers with (etcd). */
export function registrationId(urls: readonly string[], token: string): string {
  const hash = createHash('sha1').update([...urls].sort().join('') + token);
  return hash.digest().readBigUInt64BE(0).toString(16);
}

/**
 * Registers a member and waits for the others.
 *
 * @returns all members, first come first
 * @throws CommandError when the cluster is full, or cannot be
 */
export async function gather(
  registry: Registry,
  self: Registrant,
  patience: Patience,
): Promise<readonly NewMember[]> {
  const tell = (text: string): void => patience.write(`discovery: ${text}\n`);
  const patiently = <T>(ask: () => Promise<T>): Promise<T> => askOn(ask, tell, patience.pause);
  const id = registrationId(self.urls, registry.token);
  const value = [...self.urls]
    .sort()
    .map((url) => `${self.name}=${url}`)
    .join();
  const own = { id, value };
  const size = readSize(await patiently(registry.size));
  const before = await patiently(registry.members);
  if (isRegistered(before, own, size)) tell(`${value} has registered already, and waits on`);
  else await patiently(() => registry.register(own));
  for (let known = -1; ; ) {
    const members = await patiently(registry.members);
    const chosen = members.slice(0, size);
    if (members.length >= size) {
      if (chosen.some((member) => member.id === id)) return readCluster(chosen);
      throw full(chosen);
    }
    if (members.length !== known) tell(`${members.length} of ${size} members have registered`);
    known = members.length;
    await registry.news();
  }
}

/** Asks until there is an answer: a registry may start later than who registers. */
async function askOn<T>(
  ask: () => Promise<T>,
  tell: (text: string) => void,
  pause: (ms: number) => Promise<unknown> = setTimeout,
): Promise<T> {
  for (let seconds = 1; ; ) {
    try {
      return await ask();
    } catch (cause) {
      if (!(cause instanceof RegistryTrouble)) throw cause;
      seconds = Math.min(seconds * 2, RETRY_SECONDS_MAX);
      tell(`${cause.message}; it is asked again in ${seconds} s`);
      await pause(seconds * 1_000);
    }
  }
}

function readSize(text: string | undefined): number {
  if (text === undefined) {
    const what = 'the token is wrong, or _config/size has to be put there first';
    throw refusal(`size key not found: ${what}`);
  }
  const size = Number(text);
  if (/^\d{1,3}$/.test(text) && size >= 1 && size <= NODES_MAX) return size;
  throw refusal(`size key is bad: "${text}" is not a number from 1 to ${NODES_MAX}`);
}

/** Whether a member is among those that are awaited. @throws CommandError when it has no place */
function isRegistered(before: readonly Registration[], own: Registration, size: number): boolean {
  const there = before.find(({ id }) => id === own.id);
  if (there !== undefined && there.value !== own.value) {
    const what = `${there.value} has registered already`;
    const remedy = 'start it under that name, or collect a new cluster with a new token';
    throw refusal(`found duplicate id: ${what}: ${remedy}`);
  }
  if (there !== undefined) return true;
  if (before.length >= size) throw full(before.slice(0, size));
  const [name = ''] = own.value.split('=', 1);
  const namesake = before.find(({ value }) => value.startsWith(`${name}=`));
  if (namesake === undefined) return false;
  throw refusal(`found duplicate name: ${namesake.value} has registered already`);
}

function readCluster(chosen: readonly Registration[]): readonly NewMember[] {
  const members = chosen.map(({ value }) => readMember(value));
  const names = new Set(members.map(({ name }) => name));
  if (names.size === members.length) return members;
  throw refusal(`found duplicate name: ${valuesOf(chosen)}`);
}

/** Of a member with several URLs the first counts. */
function readMember(value: string): NewMember {
  const [, name = '', url = ''] = /^([^=]+)=([^,]+)/.exec(value) ?? [];
  try {
    const { host: address, port } = parseEndpoint(url);
    const isNamed = name !== '' && Buffer.byteLength(name) <= MEMBER_NAME_BYTES_MAX;
    if (isNamed && isAddress(address)) return { name, address, port };
  } catch {
    // It is no endpoint either.
  }
  throw refusal(`invalid URL: a member has registered as "${value}", not NAME=http://host:port`);
}

function full(members: readonly Registration[]): CommandError {
  const remedy = 'a further member is added to it and joins';
  return refusal(`cluster is full: it has ${valuesOf(members)}; ${remedy}`);
}

function valuesOf(members: readonly Registration[]): string {
  return members.map(({ value }) => value).join(', ');
}

function refusal(text: string): CommandError {
  return new CommandError(ExitCode.Error, `discovery: ${text}`);
}
