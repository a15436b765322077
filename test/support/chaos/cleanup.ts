/**
 * Tracks the resources of a run (processes, namespaces, mounts, directories) and releases them in
 * reverse order, however the run ends. Only SIGKILL prevents that. Leftovers then have the process
 * ID in their names, and the next run removes them.
 */

/** Releases one resource. It may run on process exit, so it must be synchronous and not throw. */
export type PutAway = () => void;

/** The signals that ask the process to terminate. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** The exit code after a signal, following the shell convention. */
const SIGNAL_CODE = 130;

/** The resources to release. */
export class Cleanup {
  readonly #things: Set<PutAway> = new Set();

  /** Releases all resources when the process exits: normally, on a signal or on an error. */
  guard(): void {
    process.on('exit', () => this.putAway());
    for (const signal of SIGNALS) {
      process.on(signal, () => {
        console.error(`${signal}: putting away what was made`);
        process.exit(SIGNAL_CODE);
      });
    }
  }

  /**
   * Registers a resource.
   * @returns a function that releases it early
   */
  add(putAway: PutAway): PutAway {
    const once = (): void => {
      if (this.#things.delete(once)) putAway();
    };
    this.#things.add(once);
    return once;
  }

  /** Releases all resources, newest first. */
  putAway(): void {
    for (const once of [...this.#things].reverse()) once();
  }
}
