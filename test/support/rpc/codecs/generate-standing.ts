/** Generates random replies to STANDING. */

import { ConflictKind } from '../../../../include/node.ts';
import type { StandingReply } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import {
  drawConfiguration,
  drawCounter,
  drawFlag,
  drawHeader,
  drawMany,
  drawNode,
  drawText,
} from '../generate.ts';

export function drawStandingReply(random: Random): StandingReply {
  const kinds = Object.values(ConflictKind);
  const kind = kinds[random.below(kinds.length + 1)];
  return {
    ...drawHeader(random),
    bornId: drawHeader(random).clusterId,
    history: drawCounter(random),
    incarnation: drawCounter(random),
    isRejoining: drawFlag(random),
    isBlank: drawFlag(random),
    lastIndex: drawCounter(random),
    lastTerm: drawCounter(random),
    commitIndex: drawCounter(random),
    appliedIndex: drawCounter(random),
    conflict: kind && { kind, peer: drawNode(random), history: drawCounter(random) },
    ancestors: drawMany(random, () => ({
      history: drawCounter(random),
      index: drawCounter(random),
    })),
    dataDir: drawText(random),
    configuration: drawConfiguration(random),
  };
}
