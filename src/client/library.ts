/**
 * The client library's entry point: all of `kvorum-client`, and the client part of `kvorum`. It
 * imports no server code.
 */

export * from '../../include/client.ts';
export * from '../../include/client-values.ts';
export type { DeleteRangeResult, PutResult, RangeResult } from '../../include/key-values.ts';
export {
  EventKind,
  type KeyValue,
  OpKind,
  SortOrder,
  SortTarget,
  type WatchEvent,
} from '../../include/kvstore.ts';
export { type NodeId, type NodeStatus, Role } from '../../include/node.ts';
export * from '../../include/recipes.ts';
export { ERRORS, ErrorCode, KvorumError, Retry } from '../../include/rpc.ts';
export * from '../../include/work-queue.ts';
export { connect } from './connect.ts';
export { createBarrier } from './recipes/barrier.ts';
export { createDoubleBarrier } from './recipes/double-barrier.ts';
export { createElection } from './recipes/election.ts';
export { createLock } from './recipes/lock.ts';
export { createQueue } from './recipes/queue.ts';
export { registerService, resolveService, watchService } from './recipes/services.ts';
export { transact } from './recipes/transact.ts';
