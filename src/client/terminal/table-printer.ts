/** `-w table`: endpoints, members, sessions and snapshots. Like etcdctl, it rejects the rest. */

import { assert } from '../../assert.ts';
import { formatByteSize } from './byte-size.ts';
import { formatGoDuration } from './go-duration.ts';
import { drawMembers } from './member-printer.ts';
import type { Answer, Answers, EndpointStatus, Output, Printer } from './printer.ts';
import { drawSessions } from './session-printer.ts';
import { hashCells, statusCells } from './simple-printer.ts';
import { createTableSnapshotPrinter } from './snapshot-printer.ts';
import { drawTable } from './table.ts';

const STATUS_HEADERS = [
  'endpoint',
  'ID',
  'version',
  'db size',
  'in use',
  'quota',
  'is leader',
  'is learner',
  'raft term',
  'raft index',
  'raft applied index',
  'errors',
];

const HASH_HEADERS = ['endpoint', 'hash'];

const HEALTH_HEADERS = ['endpoint', 'health', 'took', 'error'];

/** Placeholder for responses that have no table format. */
const refuse = (): void => assert(false, 'the answer has no form as a table');

/** The responses that the table format does not support. */
const REFUSED: Omit<
  Answers,
  | 'endpointStatus'
  | 'endpointHash'
  | 'endpointHealth'
  | 'memberList'
  | 'sessionList'
  | 'snapshotStatus'
  | 'snapshotHash'
> = {
  put: refuse,
  range: refuse,
  delete: refuse,
  txn: refuse,
  watch: refuse,
  watchCancelled: refuse,
  observed: refuse,
  history: refuse,
  leaseGrant: refuse,
  leaseRevoke: refuse,
  leaseKeepAlive: refuse,
  leaseGone: refuse,
  leaseTimeToLive: refuse,
  leaseList: refuse,
  alarms: refuse,
  sessionEnd: refuse,
  moveLeader: refuse,
  memberChange: refuse,
  authChange: refuse,
  authStatus: refuse,
  userList: refuse,
  roleList: refuse,
  rolesOf: refuse,
  role: refuse,
};

/** Creates the printer for the table format. */
export function createTablePrinter(output: Output): Printer {
  return {
    ...REFUSED,
    refused: answerNames(REFUSED),
    memberList: (reply, scheme) => output(drawMembers(reply, scheme)),
    sessionList: (reply) => output(drawSessions(reply)),
    ...createTableSnapshotPrinter(output),
    endpointStatus: (statuses) => output(drawTable(STATUS_HEADERS, statuses.map(statusRow))),
    endpointHash: (hashes) => output(drawTable(HASH_HEADERS, hashes.map(hashCells))),
    endpointHealth: (healths) =>
      output(
        drawTable(
          HEALTH_HEADERS,
          healths.map(({ endpoint, isHealthy, tookMs, error }) => [
            endpoint,
            String(isHealthy),
            formatGoDuration(tookMs),
            error,
          ]),
        ),
      ),
  };
}

/** Returns the columns of etcdctl 3.4, plus the quota columns of 3.6. */
function statusRow(each: EndpointStatus): string[] {
  const [endpoint = '', id = '', version = '', dbSize = '', ...rest] = statusCells(each);
  const { dbSizeInUseBytes, quotaBytes } = each.status;
  const sizes = [dbSize, formatByteSize(dbSizeInUseBytes), formatByteSize(quotaBytes)];
  return [endpoint, id, version, ...sizes, ...rest];
}

function answerNames(answers: Partial<Answers>): Answer[] {
  return Object.keys(answers).filter((name): name is Answer => name in answers);
}
