/**
 * Keeps a service registered while it is healthy.
 *
 *   unregistered --checks pass--> registered --checks fail for deregisterAfterMs--> unregistered
 *                                     '--lease lost--> unregistered until the next passing check
 */

import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../../../include/client.ts';
import type { Registration, ServiceEndpoint } from '../../../../include/recipes.ts';
import { unlessAborted } from '../../../base/abort.ts';
import { isTransient } from '../../../client/operations/retry.ts';
import { registerService } from '../../../client/recipes/services.ts';
import { CommandError, exitCodeOf } from '../../line/errors.ts';
import { type Check, runChecks } from './checks.ts';

/** Check interval while a starting service has not been healthy yet, in milliseconds. */
const STARTING_MS = 200;

/** Maximum wait for deregistration, in milliseconds. The lease expires on its own anyway. */
const DEREGISTER_TIMEOUT_MS = 2_000;

/** The service to register and its health checks. */
export type KeepOptions = {
  readonly client: Client;
  /** The service's name in messages. `name` is the full name given to `registerService`. */
  readonly title: string;
  readonly name: string;
  readonly endpoint: ServiceEndpoint;
  readonly ttlSeconds: number;
  /** Health checks. With none, the service counts as healthy. */
  readonly checks: readonly Check[];
  /** Interval between checks, which is also their timeout. */
  readonly intervalMs: number;
  /** How long checks may fail before the service is deregistered. */
  readonly deregisterAfterMs: number;
  /** Receives one line for each state change. */
  readonly tell: (line: string) => void;
};

/**
 * Keeps the service registered while healthy until `signal` aborts, then deregisters it.
 * @throws CommandError if the first registration fails permanently
 */
export async function keepRegistered(options: KeepOptions, signal: AbortSignal): Promise<void> {
  const { title, endpoint, checks, intervalMs, deregisterAfterMs, tell } = options;
  let registration: Registration | undefined;
  let wasHealthy = false;
  let wasRegistered = false;
  let failedMs: number | undefined;
  let lastError = '';
  while (!signal.aborted) {
    const timeout = AbortSignal.timeout(Math.max(intervalMs, STARTING_MS));
    const failure = await runChecks(checks, AbortSignal.any([signal, timeout]));
    if (signal.aborted) break;
    if (registration?.lost.aborted === true) registration = undefined;
    if (failure === undefined) {
      wasHealthy = true;
      failedMs = undefined;
      if (registration === undefined) {
        const pending = register(options);
        const result = await unlessAborted(signal, pending).catch(() => undefined);
        if (result === undefined) return deregister(pending);
        if (!(result instanceof Error)) {
          registration = result;
          wasRegistered = true;
          lastError = '';
          tell(`${title} is registered at ${endpoint.address}`);
        } else {
          const text = `${title} cannot be registered: ${result.message}`;
          if (!wasRegistered && !isTransient(result))
            throw new CommandError(exitCodeOf(result), text);
          if (text !== lastError) tell(text);
          lastError = text;
        }
      }
    } else {
      failedMs ??= performance.now();
      if (registration !== undefined && performance.now() - failedMs >= deregisterAfterMs) {
        await deregister(registration);
        registration = undefined;
        tell(`${title} is deregistered: ${failure}`);
      }
    }
    const isOver =
      registration === undefined ? signal : AbortSignal.any([signal, registration.lost]);
    const pauseMs = wasHealthy ? intervalMs : Math.min(intervalMs, STARTING_MS);
    await pause(pauseMs, undefined, { signal: isOver }).catch(() => undefined);
  }
  if (registration !== undefined) await deregister(registration);
}

/** Registers the service. Returns the registration, or the error. */
async function register(options: KeepOptions): Promise<Registration | Error> {
  const { client, name, endpoint, ttlSeconds } = options;
  try {
    return await registerService(client, name, endpoint, { ttlSeconds });
  } catch (cause) {
    return cause instanceof Error ? cause : new Error(String(cause));
  }
}

/** Removes a registration, which may still be in flight. */
async function deregister(
  registration: Registration | Promise<Registration | Error>,
): Promise<void> {
  const waiting = new AbortController();
  const late = pause(DEREGISTER_TIMEOUT_MS, undefined, { signal: waiting.signal }).catch(
    () => undefined,
  );
  const removed = Promise.resolve(registration).then((result) =>
    result instanceof Error ? undefined : result.deregister(),
  );
  await Promise.race([removed.catch(() => undefined), late]);
  waiting.abort();
}
