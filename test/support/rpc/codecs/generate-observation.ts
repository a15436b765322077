/** Generates random observations of a member's Raft state. */

import type { MessageType, Role } from '../../../../include/node.ts';
import type { ObserveReply } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import {
  drawCounter,
  drawFlag,
  drawHeader,
  drawMany,
  drawNode,
  drawNodeOrNone,
  drawText,
} from '../generate.ts';

export function drawObserveReply(random: Random): ObserveReply {
  const firstIndex = 1 + random.below(1_000);
  const entries = drawMany(random, () => ({ term: drawCounter(random), text: drawText(random) }));
  return {
    ...drawHeader(random),
    role: random.below(4) as Role,
    leader: drawNodeOrNone(random),
    vote: drawNodeOrNone(random),
    electionLeftMs: random.below(2_000),
    electionTimeoutMs: random.below(2_000),
    commitIndex: drawCounter(random),
    appliedIndex: drawCounter(random),
    readRounds: drawCounter(random),
    entries: entries.map((entry, slot) => ({ index: firstIndex + slot, ...entry })),
    voters: drawMany(random, drawNode),
    outgoing: drawMany(random, drawNode),
    learners: drawMany(random, drawNode),
    unreached: drawMany(random, drawNode),
    snapshots: drawMany(random, () => ({
      to: drawNode(random),
      sentBytes: drawCounter(random),
      sizeBytes: drawCounter(random),
    })),
    traffic: drawMany(random, () => ({
      peer: drawNode(random),
      type: (0x20 + random.below(12)) as MessageType,
      isRefusal: drawFlag(random),
      sentCount: drawCounter(random),
      receivedCount: drawCounter(random),
    })),
  };
}
