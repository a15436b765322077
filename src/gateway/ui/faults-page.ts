/**
 * `PUT /ui/faults?do=[...]` injects and repairs faults in a development cluster. The endpoint
 * exists only if the gateway was given a FaultSwitch.
 */

import { GrpcCode } from '../../../include/gateway.ts';
import { KEY_BYTES_MAX } from '../../../include/kvstore.ts';
import {
  DEMO_PREFIX,
  FAULTS_MAX,
  type Fault,
  type FaultsView,
} from '../../../include/raft-view.ts';
import { isObject, tryParseJson } from '../../base/objects.ts';
import { RpcError } from '../calls/call.ts';
import type { Exchange } from '../http/exchange.ts';
import type { LivePage } from './live-page.ts';
import { isDenial } from './observe-permission.ts';
import { respondJson } from './respond-json.ts';

/** Injects faults into a development cluster. */
export type FaultSwitch = {
  /** Returns the active faults. */
  readonly view: () => FaultsView;
  /** Applies a caller's faults in order, and resolves when all are applied. */
  readonly run: (faults: readonly Fault[], caller: string) => Promise<void>;
  /** Returns the caller whose faults were applied last, through any gateway. */
  readonly lastCaller: () => string | undefined;
};

/**
 * Applies the requested faults, then responds. Requires permission to observe the cluster. If no
 * member is available to check that permission, only the last permitted caller may go on, so that
 * it can undo its faults.
 */
export function handleFaults(
  live: Pick<LivePage, 'checkPermission'>,
  faults: FaultSwitch,
  exchange: Exchange,
): Promise<void> {
  return respondJson(exchange, async (caller) => {
    const rejection = await live.checkPermission(caller);
    const name = JSON.stringify([caller.principal]);
    if (rejection && (isDenial(rejection) || name !== faults.lastCaller())) throw rejection;
    const list = readFaults(new URLSearchParams(exchange.search).get('do') ?? '');
    if (list === undefined)
      throw new RpcError(GrpcCode.InvalidArgument, 'parameter "do" must be a JSON array of faults');
    await faults.run(list, name);
    return {};
  });
}

/** Parses a JSON list of faults. Returns undefined if it is invalid. */
export function readFaults(text: string): readonly Fault[] | undefined {
  const list = tryParseJson(text);
  if (!Array.isArray(list) || list.length > FAULTS_MAX) return undefined;
  return list.every(isFault) ? list : undefined;
}

function isFault(value: unknown): value is Fault {
  if (!isObject(value)) return false;
  const { kind, member, between, key } = value;
  switch (kind) {
    case 'freeze':
    case 'thaw':
    case 'kill':
    case 'restart':
      return isId(member);
    case 'cut':
    case 'mend':
      return Array.isArray(between) && between.length === 2 && between.every(isId);
    case 'write':
      return (
        isId(member) &&
        typeof key === 'string' &&
        key !== '' &&
        Buffer.byteLength(DEMO_PREFIX + key) <= KEY_BYTES_MAX
      );
    default:
      return false;
  }
}

function isId(value: unknown): value is number {
  return Number.isSafeInteger(value);
}
