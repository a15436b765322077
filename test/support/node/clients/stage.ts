/** A member with two gateway threads, and clients of each protocol. */

import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import type { Client, ClientsOptions } from '../../../../include/client.ts';
import type { ClientsReply } from '../../../../include/rpc.ts';
import { createThreadSlots } from '../../../../src/gateway/threads/shared-counters.ts';
import type { NodeOptions } from '../../../../src/node/node.ts';
import { createStateVersionMemory } from '../../../../src/rpc/connections/state-version.ts';
import { gatewayFor } from '../../gateway/test-gateway.ts';
import { answerTo } from '../../http-client.ts';
import { until } from '../../wait.ts';
import { clientOf } from '../admit/auth-fixture.ts';
import { LoneMember } from '../lone-member.ts';

/** Starts them. Each thread has its own port, so that a test can pick either. */
export async function startStage(t: Test, options: Partial<NodeOptions> = {}) {
  const shared = { secret: 'secret', stateVersion: createStateVersionMemory() };
  const { endpoint, member } = await LoneMember.start(t, { ...shared, ...options });
  const { clusterId } = member.options;
  const gateways = await Promise.all(
    createThreadSlots(2, `test ${endpoint}`).map(async (place) => {
      const gateway = await gatewayFor(t, endpoint, clusterId, { ...shared, place, hasV2: true });
      return `127.0.0.1:${gateway.ports[0]}`;
    }),
  );
  const client = clientOf(t, [endpoint]) as Client;
  return { endpoint, member, client, gateways: gateways as [string, string] };
}

/** Sends a request on a new connection: a POST if it has a body. Returns `STATUS BODY`. */
export async function http(target: string, body?: object, headers = {}): Promise<string> {
  const sent = request(`http://${target}`, {
    method: body ? 'POST' : 'GET',
    headers,
    agent: false,
  });
  const { status, text } = await answerTo(sent, JSON.stringify(body));
  return `${status} ${text}`;
}

/** Polls until a report satisfies `isDone`. @param cause repeats load, whose samples expire */
export function untilReport(
  client: Client,
  isDone: (report: ClientsReply) => boolean,
  options: ClientsOptions = {},
  cause = async (): Promise<unknown> => undefined,
): Promise<ClientsReply> {
  const find = async () => {
    await cause();
    const report = await client.clients(options);
    return isDone(report) && report;
  };
  return until(find, { what: `the report ${isDone}`, pause: () => sleep(10) });
}
