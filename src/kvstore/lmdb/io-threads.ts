/** Limits the I/O threads that read the store's pages ahead, so that the WAL always finds one. */

/** Node.js has four I/O threads. */
const READS_MAX = 3;

let runningCount = 0;
/** The reads that wait: those that delay a get or a write, and those of passes and lists. */
const urgent: (() => void)[] = [];
const bulk: (() => void)[] = [];

/** Runs a read that occupies one I/O thread, once fewer than READS_MAX do. */
export async function onIoThread(read: () => Promise<unknown>, isBulk: boolean): Promise<void> {
  if (runningCount < READS_MAX) runningCount += 1;
  else await new Promise<void>((resolve) => (isBulk ? bulk : urgent).push(resolve));
  try {
    await read();
  } finally {
    const next = urgent.shift() ?? bulk.shift();
    if (next === undefined) runningCount -= 1;
    else next();
  }
}
