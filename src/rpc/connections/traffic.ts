/** Byte counters for the traffic of open and closed connections. */

/** Bytes received and sent. */
export type Traffic = { receivedBytes: number; sentBytes: number };

/** Creates counters at zero. */
export function createTraffic(): Traffic {
  return { receivedBytes: 0, sentBytes: 0 };
}

/** Adds another set of counters to `total`. */
export function addTraffic(total: Traffic, { receivedBytes, sentBytes }: Readonly<Traffic>): void {
  total.receivedBytes += receivedBytes;
  total.sentBytes += sentBytes;
}
