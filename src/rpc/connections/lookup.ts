/**
 * Resolves host names for connections. The system's resolver runs on two threads and cannot be
 * cancelled. If every redial added a lookup while DNS does not answer, the queue would grow without
 * bound, and delay all other names and the exit of the process. Equal lookups are therefore shared.
 */

import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

const inFlight: Map<string, Parameters<LookupFunction>[2][]> = new Map();

/** Works like `dns.lookup`, with at most one query in flight per name and options. */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  const key = JSON.stringify([host, options]);
  const waiting = inFlight.get(key);
  if (waiting !== undefined) return void waiting.push(callback);
  const callbacks = [callback];
  inFlight.set(key, callbacks);
  try {
    dns.lookup(host, options, (...result) => {
      inFlight.delete(key);
      for (const each of callbacks) each(...result);
    });
  } catch (cause) {
    inFlight.delete(key);
    throw cause;
  }
};

/** Returns the IP addresses of a host name, or none if it cannot be resolved. */
export function resolveHost(host: string): Promise<string[]> {
  return new Promise((resolve) => {
    sharedLookup(host, { all: true }, (_error, found) => {
      resolve(Array.isArray(found) ? found.map(({ address }) => address) : []);
    });
  });
}
