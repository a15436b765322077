/** The operator's own machine, from which client commands run. */

import type { OperatorClient } from '../../../../../include/client.ts';
import { createClient } from '../../../../../src/client/create-client.ts';
import type { Process } from '../../../../../src/sim/world/host.ts';
import { HostClock } from '../../../../../src/sim/world/host-clock.ts';
import type { Site } from '../site.ts';

/** Short, because a request to a stopped member takes all of it. */
const REQUEST_TIMEOUT_MS = 500;

/** A host with clients on the simulated network. */
export class Workstation {
  readonly #site: Site;
  readonly #process: Process;
  readonly #clients: OperatorClient[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.#process = site.world.spawn(site.world.createHost('workstation'));
    site.cleanUps.push(async () => this.closeClients());
  }

  connect(endpoints: readonly string[], requestTimeoutMs = REQUEST_TIMEOUT_MS): OperatorClient {
    // The real timer of a client that nothing closes would keep the process alive.
    if (this.#site.world.hasEnded) throw new Error('the run has ended');
    const site = this.#site;
    const environment = {
      clock: new HostClock(site.world, 0, 1).clockOf(this.#process),
      random: site.fork(),
      openStream: site.network.dialerFor(this.#process),
    };
    const client = createClient({ endpoints, requestTimeoutMs }, environment);
    this.#clients.push(client);
    return client;
  }

  /** Ends the command that is running. */
  closeClients(): void {
    for (const client of this.#clients.splice(0)) void client.close();
  }
}
