/** Health checks for a service: by HTTP, by TCP connection or by shell command. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { messageOf } from '../../../base/errors.ts';
import { parseEndpoint } from '../../../client/routing/endpoint.ts';
import { rejectArguments } from '../../line/errors.ts';
import { Job } from '../../line/job.ts';

/**
 * Runs one health check. Resolves with the failure reason, or undefined if the service is healthy.
 * Rejects if `signal` aborts first.
 */
export type Check = (signal: AbortSignal) => Promise<string | undefined>;

/** The health checks that the flags request. */
export type CheckFlags = {
  readonly http?: string | undefined;
  readonly tcp?: string | undefined;
  /** A shell command. */
  readonly line?: string | undefined;
};

/** Creates the requested health checks. `port` is the service's port. */
export function checksOf({ http, tcp, line }: CheckFlags, port: number): Check[] {
  return [
    ...(http === undefined ? [] : [httpCheck(http, port)]),
    ...(tcp === undefined ? [] : [tcpCheck(tcp)]),
    ...(line === undefined ? [] : [commandCheck(line)]),
  ];
}

/** Passes if a GET returns a 2xx status. `url` may be just a path on the service's port. */
function httpCheck(url: string, port: number): Check {
  const whole = url.startsWith('/') ? `http://127.0.0.1:${port}${url}` : url;
  if (!URL.canParse(whole))
    rejectArguments(`--check-http "${url}": expected a URL, or a path that starts with /`);
  const { href } = new URL(whole);
  return async (signal) => {
    const response = await fetch(href, { signal });
    await response.body?.cancel();
    return response.ok ? undefined : `${href} returned status ${response.status}`;
  };
}

/** Passes if a TCP connection succeeds. `place` is host:port, or a local port. */
function tcpCheck(place: string): Check {
  const { host, port, name } = parseEndpoint(/^\d+$/.test(place) ? `127.0.0.1:${place}` : place);
  return async (signal) => {
    const socket = connect({ host, port, signal });
    try {
      await once(socket, 'connect', { signal });
      return undefined;
    } catch (cause) {
      signal.throwIfAborted();
      return `${name}: ${messageOf(cause)}`;
    } finally {
      socket.destroy();
    }
  };
}

/** Passes if the shell command exits with 0. After a timeout, its processes are ended. */
function commandCheck(line: string): Check {
  return async (signal) => {
    const job = new Job();
    const child = job.start(['sh', '-c', line], { stdio: 'ignore', env: process.env });
    const [code, signalName] = await once(child, 'exit', { signal }).catch((error: unknown) => {
      // The deregistration does not wait for them.
      void job.end(child, { requested: signal, urgent: signal }).then(() => job.release());
      throw error;
    });
    job.release();
    return code === 0 ? undefined : `"${line}" exited with ${code ?? signalName}`;
  };
}

/** Runs the checks concurrently. Returns the first failure reason, or undefined if all pass. */
export async function runChecks(
  checks: readonly Check[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const found = await Promise.all(
    checks.map((check) =>
      check(signal).catch((cause: Error) => {
        const reason = cause.cause instanceof Error ? cause.cause.message : cause.message;
        return signal.aborted ? 'a health check timed out' : reason;
      }),
    ),
  );
  return found.find((failure) => failure !== undefined);
}
