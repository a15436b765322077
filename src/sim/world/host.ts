/** Simulated hosts, the processes that run on them, and their events. */

/** A simulated machine. */
export type Host = {
  readonly name: string;
  /** Identifies the host in the trace hash. Starts at 1. */
  readonly number: number;
  /** False while the power is off, when not even the kernel responds. */
  isOn: boolean;
};

/** A process, from its start until it is killed. */
export type Process = {
  readonly host: Host;
  readonly onSettled: () => void;
  isDead: boolean;
  isFrozen: boolean;
  /** Events deferred while the process is frozen, oldest first. */
  parked: HostEvent[];
};

/** A scheduled event of a process, or of the simulator itself if `process` is undefined. */
export type HostEvent = {
  atMs: number;
  order: number;
  readonly process: Process | undefined;
  /** Only used for the trace hash. */
  readonly kind: EventKind;
  readonly run: () => void;
  isCancelled: boolean;
};

/** Kinds of events. */
export const EventKind = {
  Fault: 1,
  Iteration: 2,
  Timer: 3,
  Disk: 4,
  Arrival: 5,
  Store: 6,
  Work: 7,
} as const;
/** One of the values of EventKind. */
export type EventKind = (typeof EventKind)[keyof typeof EventKind];
