/**
 * Connects the web UI of a development cluster to its fault injector. Gateway threads send requests
 * and the main thread executes them, over one BroadcastChannel that all threads share.
 */

import { BroadcastChannel, threadId } from 'node:worker_threads';
import type { Fault, FaultsView } from '../../../include/raft-view.ts';
import type { FaultSwitch } from '../../gateway/ui/faults-page.ts';

const CHANNEL = 'kvorum dev';

/** Messages on the channel. */
type FaultMessage =
  /** From a gateway: inject these faults. Without a caller, it only requests the current state. */
  | {
      readonly kind: 'do';
      readonly thread: number;
      readonly id: number;
      readonly faults: Fault[];
      readonly caller: string | undefined;
    }
  /** From the main thread: the request has completed. */
  | { readonly kind: 'done'; readonly thread: number; readonly id: number }
  | { readonly kind: 'broken'; readonly view: FaultsView };

/** What applies the faults. */
export type Injector = {
  readonly view: () => FaultsView;
  readonly run: (faults: readonly Fault[]) => Promise<void>;
};

/** Opens a gateway's end of the fault-injection channel. */
export function openFaultChannel(): FaultSwitch {
  const channel = openChannel();
  const waiting = new Map<number, () => void>();
  let view: FaultsView = { frozen: [], killed: [], cut: [] };
  let id = 0;
  let lastCaller: string | undefined;
  channel.onmessage = ({ data }) => {
    const message = data as FaultMessage;
    if (message.kind === 'do') lastCaller = message.caller ?? lastCaller;
    if (message.kind === 'broken') view = message.view;
    if (message.kind !== 'done' || message.thread !== threadId) return;
    waiting.get(message.id)?.();
    waiting.delete(message.id);
  };
  const run = (faults: readonly Fault[], caller?: string): Promise<void> =>
    new Promise((resolve) => {
      id += 1;
      lastCaller = caller;
      waiting.set(id, resolve);
      channel.postMessage({
        kind: 'do',
        thread: threadId,
        id,
        faults: [...faults],
        caller,
      } satisfies FaultMessage);
    });
  void run([]);
  return { view: () => view, run, lastCaller: () => lastCaller };
}

/** Serves fault requests on the main thread. Returns a function that closes the channel. */
export function serveFaultChannel({ view, run }: Injector): () => void {
  const channel = openChannel();
  const post = (message: FaultMessage): void => channel.postMessage(message);
  channel.onmessage = async ({ data }) => {
    const message = data as FaultMessage;
    if (message.kind !== 'do') return;
    const done = run(message.faults);
    post({ kind: 'broken', view: view() });
    await done;
    post({ kind: 'done', thread: message.thread, id: message.id });
  };
  return () => channel.close();
}

/** Opens the channel unreferenced, so that it does not keep the thread alive. */
function openChannel(): BroadcastChannel {
  const channel = new BroadcastChannel(CHANNEL);
  channel.unref();
  return channel;
}
