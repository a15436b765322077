/**
 * The standalone Raft core (`import … from 'kvorum/raft'`). Its types are in include/raft.ts and
 * its functions in node/raft/raft.ts. docs/develop/embedding.md shows how to use it.
 */

export * from '../include/raft.ts';
export * from './node/raft/raft.ts';
