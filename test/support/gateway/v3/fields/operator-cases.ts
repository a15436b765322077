/** Field cases of the Cluster, Maintenance, health and reflection services. */

import { GrpcCode } from '../../../../../include/gateway.ts';
import { ClusterService as Cluster } from '../../../../../src/etcd/schema/cluster.ts';
import { HealthService as Health } from '../../../../../src/etcd/schema/health.ts';
import { MaintenanceService as Maintenance } from '../../../../../src/etcd/schema/maintenance.ts';
import type * as v1 from '../../../../../src/etcd/schema/reflection-v1.ts';
import { REFLECTION_METHODS } from '../../../../../src/gateway/v3/reflection.ts';
import { freePorts } from '../../../free-ports.ts';
import { type FieldCase, fieldCase, outcomeOf, type Scene } from './scene.ts';

type AnyScene = Pick<Scene, 'call'>;

const [ACTIVATE, DEACTIVATE, NOSPACE, CANCEL, SERVICE_UNKNOWN] = [1, 2, 1, 2, 3];
const [URL_A, URL_B] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [
  string,
  string,
];

async function ownId(s: AnyScene): Promise<bigint> {
  return (await s.call(Maintenance.Status, {})).header!.member_id;
}

async function otherMembers(s: AnyScene) {
  const { header, members } = await s.call(Cluster.MemberList, {});
  return members.filter(({ ID: id }) => id !== header?.member_id);
}

/** Runs a case, then removes the members that it added. */
async function thenRemove(s: AnyScene, run: () => Promise<unknown>): Promise<unknown> {
  const outcome = await outcomeOf(run());
  for (const { ID: id } of await otherMembers(s)) await s.call(Cluster.MemberRemove, { ID: id });
  return outcome;
}

function withLearner(s: AnyScene, run: (id: bigint) => Promise<unknown>): Promise<unknown> {
  return thenRemove(s, async () => {
    const { member } = await s.call(Cluster.MemberAdd, { peerURLs: [URL_A], isLearner: true });
    return run(member!.ID);
  });
}

function addCase(fields: string, expected: unknown, peerURLs: string[]): FieldCase {
  return fieldCase(Cluster.MemberAdd, fields, expected, (s) =>
    thenRemove(s, async () => {
      const { member } = await s.test({ peerURLs, isLearner: true });
      return [member?.peerURLs, member?.isLearner];
    }),
  );
}

function updateCase(fields: string, expected: unknown, peerURLs: string[]): FieldCase {
  return fieldCase(Cluster.MemberUpdate, fields, expected, (s) =>
    withLearner(s, async (id) => {
      await s.test({ ID: id, peerURLs });
      return (await otherMembers(s))[0]?.peerURLs;
    }),
  );
}

const CLUSTER_CASES: readonly FieldCase[] = [
  addCase('peerURLs isLearner', [[URL_A], true], [URL_A]),
  addCase('peerURLs', [[URL_A, URL_B], true], [URL_A, URL_B]),
  updateCase('ID peerURLs', [URL_B], [URL_B]),
  updateCase('peerURLs', [URL_A, URL_B], [URL_B, URL_A]),
  fieldCase(Cluster.MemberRemove, 'ID', [], (s) =>
    withLearner(s, async (id) => {
      await s.test({ ID: id });
      return otherMembers(s);
    }),
  ),
  fieldCase(
    Cluster.MemberPromote,
    'ID',
    'etcdserver: can only promote a learner member which is in sync with leader',
    (s) => withLearner(s, (id) => s.test({ ID: id })),
  ),
  fieldCase(Cluster.MemberList, 'linearizable', 'context deadline exceeded', (s) =>
    s.testLeaderless({ linearizable: true }, true),
  ),
];

const MAINTENANCE_CASES: readonly FieldCase[] = [
  fieldCase(Maintenance.Alarm, 'action memberID alarm', [NOSPACE], async (s) => {
    const alarm = { memberID: await ownId(s), alarm: NOSPACE };
    await s.test({ action: ACTIVATE, ...alarm });
    const { alarms } = await s.call(Maintenance.Alarm, { action: DEACTIVATE, ...alarm });
    return alarms.map((each) => each.alarm);
  }),
  fieldCase(Maintenance.Alarm, 'action', 'kvorum: unknown alarm action 7', (s) =>
    s.test({ action: 7 }),
  ),
  fieldCase(Maintenance.Alarm, 'alarm', 'kvorum: unknown alarm type 7', async (s) =>
    s.test({ action: ACTIVATE, memberID: await ownId(s), alarm: 7 }),
  ),
  fieldCase(Maintenance.HashKV, 'revision', true, async (s) => {
    const revision = await s.put('k', '1');
    const before = await s.call(Maintenance.HashKV, {});
    await s.put('k', '2');
    return (await s.test({ revision })).hash === before.hash;
  }),
  fieldCase(Maintenance.MoveLeader, 'targetID', true, async (s) => {
    const targetID = await ownId(s);
    await s.test({ targetID });
    return (await s.call(Maintenance.Status, {})).leader === targetID;
  }),
  fieldCase(Maintenance.Downgrade, 'action', 'etcdserver: no inflight downgrade job', (s) =>
    s.test({ action: CANCEL }),
  ),
  fieldCase(Maintenance.Downgrade, 'version', 'etcdserver: invalid downgrade target version', (s) =>
    s.test({ version: '3.1' }),
  ),
];

function reflectionCases(
  method: typeof v1.ServerReflectionService.ServerReflectionInfo,
): FieldCase[] {
  const file = (field: 'file_by_filename' | 'file_containing_symbol', value: string): FieldCase =>
    fieldCase(method, field, true, async (s) => {
      const { file_descriptor_response: found } = await s.test({ [field]: value });
      return found?.file_descriptor_proto[0]?.includes('LockRequest');
    });
  const extension = {
    file_containing_extension: { containing_type: 'v3lockpb.LockRequest', extension_number: 1 },
  };
  const noEffect = 'no message has extensions, so every request for one is rejected';
  const rejected = (fields: string, request: object): FieldCase => ({
    ...fieldCase(method, fields, GrpcCode.Unimplemented, async (s) => {
      return (await s.test(request)).error_response?.error_code;
    }),
    noEffect,
  });
  return [
    fieldCase(method, 'host list_services', ['h', true], async (s) => {
      const response = await s.test({ host: 'h', list_services: '*' });
      const services = response.list_services_response?.service ?? [];
      return [response.valid_host, services.some(({ name }) => name === 'v3lockpb.Lock')];
    }),
    file('file_by_filename', 'v3lock.proto'),
    file('file_containing_symbol', 'v3lockpb.Lock'),
    rejected('all_extension_numbers_of_type', { all_extension_numbers_of_type: 'v3lockpb.Lock' }),
    rejected('file_containing_extension', extension),
    rejected('ExtensionRequest.containing_type ExtensionRequest.extension_number', extension),
  ];
}

export const OPERATOR_CASES: readonly FieldCase[] = [
  ...CLUSTER_CASES,
  ...MAINTENANCE_CASES,
  fieldCase(Health.Check, 'service', 'unknown service', (s) => s.test({ service: 'other' })),
  fieldCase(Health.Watch, 'service', { status: SERVICE_UNKNOWN }, (s) =>
    s.test({ service: 'other' }),
  ),
  ...REFLECTION_METHODS.flatMap(reflectionCases),
];
