/**
 * Messages between the web UI's `/ui/lab/` page and the simulator, which runs in a browser worker.
 * The page sends one LabRequest at a time and receives one or more LabReply messages for it.
 *
 * Runs are deterministic: an Experiment, its interventions and a step count identify a moment that
 * can always be reproduced.
 */

import type { NodeId } from './configuration.ts';
import type { RaftMemberView, RaftMessageView } from './raft-view.ts';

/** The scenario to simulate. */
export type Experiment =
  /** A fault-free cluster with one client, for manual fault injection. */
  | { readonly kind: 'cluster'; readonly members: number; readonly seed: number }
  /** The run of `make sim SEED=…`, including its injected faults. */
  | { readonly kind: 'simulation'; readonly seed: number }
  /** A script from src/sim/interaction/scripts. */
  | { readonly kind: 'scene'; readonly name: string };

/** Maximum members of a simulated lab cluster. */
export const LAB_MEMBERS_MAX = 7;

/** An action, such as an injected fault, performed on the cluster after `step` steps. */
export type Intervention = { readonly step: number } & (
  | {
      /** `kill` kills the process, `power` cuts its power, `tear` cuts it during a disk write. */
      readonly do: 'kill' | 'power' | 'tear' | 'start' | 'freeze' | 'thaw';
      readonly member: NodeId;
    }
  | { readonly do: 'cut' | 'mend'; readonly between: readonly [NodeId, NodeId] }
  /** Drops a message, or delays it by LAB_DELAY_MS. */
  | { readonly do: 'lose' | 'delay'; readonly message: number }
);

/** Simulated milliseconds by which a `delay` intervention delays a message. */
export const LAB_DELAY_MS = 500;

/** A message in flight. */
export type LabMessage = RaftMessageView & {
  /** The message's sequence number within the run. */
  readonly id: number;
  readonly sentMs: number;
  readonly arrivesMs: number;
  readonly isLost: boolean;
  /** The type and fields, for display. */
  readonly text: string;
};

/** The state of a run at one step. */
export type LabSnapshot = {
  /** The number of simulator events, or script commands, executed so far. */
  readonly step: number;
  /** Simulated milliseconds since the start. In a scene, each command takes a fixed time. */
  readonly atMs: number;
  /** A hash of all events so far. Two runs that differ anywhere have different hashes. */
  readonly hash: string;
  /** Ascending by id. */
  readonly members: readonly RaftMemberView[];
  readonly messages: readonly LabMessage[];
  readonly frozen: readonly NodeId[];
  /** Partitioned links, each with the lower id first. */
  readonly cut: readonly (readonly [NodeId, NodeId])[];
  /** The script's comment on this step. */
  readonly comment?: string;
  /** What happens in this step of a scene, in whole sentences. */
  readonly caption?: string;
  /** Events since the previous moment, oldest first. */
  readonly notes: readonly string[];
  /** Why the run ended; omitted while it continues. */
  readonly end?: string;
};

/** A request from the page to the simulator. */
export type LabRequest =
  /** Starts a new run and advances it to `step`. */
  | {
      readonly kind: 'open';
      readonly experiment: Experiment;
      readonly interventions: readonly Intervention[];
      readonly step: number;
    }
  /** Advances to `atMs` simulated milliseconds since the start. */
  | { readonly kind: 'advance'; readonly atMs: number }
  /** Advances to the next visible event. */
  | { readonly kind: 'step' }
  | { readonly kind: 'intervene'; readonly intervention: Intervention };

/** The simulator's reply: moments in ascending order. */
export type LabReply = {
  readonly moments: readonly LabSnapshot[];
  /** True if this is the last reply to the request. */
  readonly isDone: boolean;
  /** The error that prevented a result. */
  readonly trouble?: string;
};

/** A scene that the lab offers as a lesson. */
export type SceneTitle = {
  readonly name: string;
  readonly title: string;
  /** What the scene shows, in one or two sentences. */
  readonly summary: string;
};

/** The simulator's first message. */
export type LabGreeting = { readonly scenes: readonly SceneTitle[] };
