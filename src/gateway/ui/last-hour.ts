/** Records the local node's activity over the last hour (about 50 kB) for the web UI's charts. */

import type { ActivitySample } from '../../../include/dashboard.ts';
import { METRICS_TIMEOUT_MS } from '../../../include/gateway.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Timer } from '../../base/clock.ts';
import { activityOf } from '../../client/operations/cluster-monitor.ts';
import type { NodeSample } from '../../client/operations/node-rates.ts';
import type { NodeClient } from '../calls/node-client.ts';

/** The sampling interval and the number of samples kept. */
const STEP_MS = 10_000;
const SAMPLES_MAX = 360;

/** Samples a node's activity periodically. */
export class LastHour {
  /** Oldest first. */
  readonly samples: ActivitySample[] = [];
  readonly #node: NodeClient;
  readonly #timer: Timer;
  #before: NodeSample | undefined;

  constructor(node: NodeClient) {
    this.#node = node;
    this.#timer = node.clock.every(STEP_MS, () => void this.#sample());
  }

  close(): void {
    this.#timer.cancel();
  }

  /** Takes a sample. If the node does not respond, the series has a gap. */
  async #sample(): Promise<void> {
    const { clock } = this.#node;
    const reply = await this.#node
      .requestLocal({ type: FrameType.Metrics }, METRICS_TIMEOUT_MS)
      .catch(() => undefined);
    const before = this.#before;
    this.#before = reply && { families: reply.families, atMs: clock.nowMs() };
    if (before === undefined || this.#before === undefined) return;
    const atSeconds = clock.wallMs() / 1_000;
    const work = activityOf(before, this.#before);
    this.samples.push({ atSeconds, revision: reply!.revision, ...work });
    if (this.samples.length > SAMPLES_MAX) this.samples.shift();
  }
}
