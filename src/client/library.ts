/**
 * The client library's entry point: all of `kvorum-client`, and the client part of `kvorum`. It
 * imports no server code.
 */

import type { Client, ClientOptions } from '../../include/client.ts';
import type { ConnectedClient, ConnectOptions, Endpoints } from '../../include/connected-client.ts';
import { type ClientEnvironment, connect as connectCore } from './connect.ts';
import { type GivenOptions, plainOptions, resolveOptions } from './extensions/connect-options.ts';
import { extendClient, extendClientKeepingJson } from './extensions/extend-client.ts';
import { runtimeOf } from './operations/runtime.ts';
import { checkType, TYPES, warn } from './requests/argument-checks.ts';

export * from '../../include/client-values.ts';
export * from '../../include/connected-client.ts';
export type { DeleteRangeResult, PutResult, RangeResult } from '../../include/key-values.ts';
export { type NodeId, type NodeStatus, Role } from '../../include/node.ts';
export * from '../../include/recipes.ts';
export * from '../../include/work-queue.ts';
export * from './connect.ts';
export { adminClient, extendClient } from './extensions/extend-client.ts';
export { createBarrier } from './recipes/barrier.ts';
export { createDoubleBarrier } from './recipes/double-barrier.ts';
export { createElection } from './recipes/election.ts';
export { createLock } from './recipes/lock.ts';
export { createQueue } from './recipes/queue.ts';
export { registerService, resolveService, watchService } from './recipes/services.ts';
export { transact } from './recipes/transact.ts';

/**
 * Creates a client for a cluster. The client connects on first use. Close it when done, because it
 * keeps the process alive.
 *
 *   connect('10.0.0.1:7001,10.0.0.2:7001', { user: 'app', password });
 *   connect(); // reads KVORUM_ENDPOINTS and the command line's other KVORUM_* variables
 *
 * `connect({ endpoints: [...] })` has the type Client and returns results without `toJSON`, as
 * programs written for 0.2 expect. Pass it to `extendClient` for the other methods and readable
 * JSON.
 *
 * Never pass `Stub`. TypeScript erases it when it compares overloads, which lets a stub that takes
 * ClientOptions and returns a Client have the type `typeof connect`.
 *
 * @throws KvorumError BadEndpoint, FrameMalformed, AuthFailed, PasswordTooLong, BadCredentials
 */
export function connect<Stub extends never = never>(
  options: ClientOptions | Stub,
  environment?: Partial<ClientEnvironment> | Stub,
): Client;
export function connect<Stub extends never = never>(
  target?: Endpoints | (ConnectOptions & { readonly endpoints?: Endpoints }) | Stub,
  options?: ConnectOptions | Stub,
): ConnectedClient | Stub;
// `Parameters` and `ReturnType` see only the last overload.
export function connect<Stub extends never = never>(
  options: ClientOptions,
  environment?: Partial<ClientEnvironment>,
): Client | Stub;
export function connect(
  target?: Endpoints | GivenOptions,
  second: ConnectOptions | Partial<ClientEnvironment> = {},
): ConnectedClient {
  checkType('connect: the second argument', TYPES.object, second);
  const { clock, random, openStream, fileSettings, ...options } = second as ClientEnvironment;
  const environment: Partial<ClientEnvironment> = second as ClientEnvironment;
  const first = TYPES.object.accepts(target) ? target : { endpoints: target };
  const given = { ...options, ...plainOptions(first as object) } as GivenOptions;
  const core = connectCore(resolveOptions(given, process.env), environment, true);
  warnOfRestores(core);
  const isReleasedForm = first === target && Array.isArray(given.endpoints);
  return isReleasedForm ? extendClientKeepingJson(core) : extendClient(core);
}

function warnOfRestores(client: Client): void {
  const onRestored = (): void => {
    const what = `the cluster at ${client.endpoints.join()} was restored or recovered by force`;
    warn(`${what}: this client continues there without its leases and locks`, 'KVORUM_RESTORED');
    warnOfRestores(client);
  };
  runtimeOf(client).restoredSignal().addEventListener('abort', onRestored, { once: true });
}
