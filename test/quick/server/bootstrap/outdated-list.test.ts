/** The warning about a bootstrap list that its cluster has outgrown. */

import t from 'tap';
import type { ClusterConfig } from '../../../../include/node.ts';
import { startLine } from '../../../../src/diagnose/command-lines.ts';
import { type Caller, clusterText } from '../../../../src/diagnose/facts.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { firstConfiguration, rosterOfNodes } from '../../../../src/node/peers/roster.ts';
import { checkBootstrapList } from '../../../../src/server/bootstrap/outdated-list.ts';

function listOf(ids: string): ClusterConfig {
  return parseNodesConf('', [...ids].map((id) => `${id} host-${id} 7001`).join('\n'));
}

function check(listed: string, voters: string, kind: 'new' | 'listed' = 'new') {
  const bootstrap = { kind, cluster: listOf(listed), id: 0 } as const;
  return checkBootstrapList(bootstrap, firstConfiguration(listOf(voters).nodes));
}

t.test('a list is reported only if a tolerated loss is a majority of it', async (t) => {
  t.match(check('012', '01234'), { reason: /3 of the cluster's 5 voters, so 2 of them/ });
  t.match(check('012', '01345'), { reason: /2 of the cluster's 5/, remedy: /auto-restore/ });
  t.match(check('0', '012'), { remedy: /--initial-cluster-state=existing/ });
  for (const voters of ['012', '013', '0123', '03456']) {
    t.equal(check('012', voters), undefined, voters);
  }
  t.equal(check('0', '01'), undefined);
});

t.test('a nodes.conf of several hosts is reported only if all of it may be lost', async (t) => {
  t.equal(check('012', '01234', 'listed'), undefined);
  t.match(check('012', '0123456', 'listed'), { reason: /7 voters, so 3 of them/ });
  t.match(check('0', '012', 'listed'), { reason: /with an empty disk it/ });
});

t.test('diagnose starts no member from an outgrown list', async (t) => {
  const conf = listOf('012');
  const flags = { paths: [], clientFlags: [], backupFlags: [] };
  const caller: Caller = { conf, ...flags, scheme: 'http', asideName: '' };
  const start = (voters: string, isEmpty: boolean): string => {
    const { members } = rosterOfNodes(listOf(voters).nodes);
    const cluster = { ids: [clusterText(conf.clusterId)], members };
    return startLine(caller, { record: members[0]!, home: undefined }, cluster, isEmpty);
  };
  for (const isEmpty of [true, false]) {
    t.match(start('0123', isEmpty), '--id 0 --conf');
    t.match(start('01234', isEmpty), '--listen host-0:7001 --join host-1:7001,');
  }
});
