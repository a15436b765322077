/** Procedures that restore, replace or take over a member end the same with kvorum as with etcd. */

import t from 'tap';
import {
  compare,
  type Deployment,
  type Launch,
  MUTUAL_TLS_FLAGS,
  type Site,
} from '../../../support/differential/deployments/site.ts';
import { needs } from '../../../support/requirements.ts';

t.setTimeout(1_200_000);

const SUFFIXES = ['', '2', '3'];

/** etcd fails the requests in flight when its leader changes, so a stall must not cause that. */
const SLOW_ELECTIONS = '--election-timeout=5000';

function threeMembers(scheme: string): string {
  return SUFFIXES.map((each) => `m${each}=${scheme}://$PEER${each}`).join();
}

/** Describes the member `m`, `m2` or `m3`. Its data directory has the same name. */
function member(suffix: string, flags = '', scheme = 'http'): Launch {
  const [client, peer] = [`${scheme}://$CLIENT${suffix}`, `${scheme}://$PEER${suffix}`];
  return {
    flags: `--name=m${suffix} --data-dir=m${suffix} ${flags}
      --listen-client-urls=${client} --advertise-client-urls=${client}
      --listen-peer-urls=${peer} --initial-advertise-peer-urls=${peer}`,
  };
}

/** Starts three members, and waits until each knows the leader. */
async function startThree(site: Site, flags: string, scheme = 'http'): Promise<void> {
  const patient = `${flags} ${SLOW_ELECTIONS}`;
  await Promise.all(
    SUFFIXES.map((each) => site.start(member(each, patient, scheme), `$CLIENT${each}`)),
  );
  for (const each of SUFFIXES)
    await site.servers.get(`$CLIENT${each}`)!.printed('ready to serve client requests');
}

/** Saves `backup.db` from a single member, changes the key afterwards, and stops the member. */
async function backUpAndSpoil(site: Site, product = site.product): Promise<void> {
  await site.start(member(''), '$CLIENT', product);
  await site.observe('put colour saved');
  await site.etcdctl('snapshot save backup.db');
  await site.observe('put colour spoiled');
  await site.stop();
}

/** The script requires the directory to be empty once member/ is gone, and restores below it. */
async function openShift(site: Site): Promise<void> {
  await backUpAndSpoil(site);
  await site.shell('mv m/member old-member; echo "left: $(ls -A m)"');
  await site.etcdutl(`snapshot restore backup.db --data-dir=m/restore
    --name m --initial-cluster=m=http://$PEER
    --initial-cluster-token openshift-1 --initial-advertise-peer-urls http://$PEER`);
  await site.shell('mv m/restore/* m/; rmdir m/restore');
  await site.start(member('', '--metrics=extensive'));
  await site.observe('get colour');
  await site.observeMembers();

  // Moving the old member/ back undoes the restore.
  await site.stop();
  await site.shell('rm -r m/member; mv old-member m/member');
  await site.start(member(''));
  await site.observe('get colour');
}

/** The restore has no flags at all, so it describes a member `default` in default.etcd. */
async function restoreWithDefaults(site: Site): Promise<void> {
  await backUpAndSpoil(site);
  await site.etcdutl('snapshot restore backup.db');
  await site.shell('rm -r m/member; mv default.etcd/member m/');
  await site.etcdutl('defrag --data-dir m');
  await site.start(member(''));
  await site.observe('get colour', 'put colour new');
}

/** The snapshot comes from etcd, and the token variable is empty. */
async function bitnamiFromSnapshot(site: Site): Promise<void> {
  await backUpAndSpoil(site, 'etcd');
  await site.shell('rm -r m');
  await site.etcdutl(`snapshot restore backup.db --data-dir m --name m
    --initial-cluster m=http://$PEER
    --initial-cluster-token= --initial-advertise-peer-urls http://$PEER`);
  await site.start(member(''));
  await site.observe('get colour');
}

/** The runbook's tool stays etcd's, and only the server is replaced. */
async function restoreThreeWithEtcdTool(site: Site): Promise<void> {
  await backUpAndSpoil(site, 'etcd');
  await site.shell('mv m m.old');
  for (const each of SUFFIXES) {
    const line = `snapshot restore backup.db --name m${each} --data-dir m${each}
      --initial-cluster ${threeMembers('https')}
      --initial-advertise-peer-urls https://$PEER${each}`;
    await site.etcdutl(line, 'etcd');
  }
  await site.issueCertificates();
  await startThree(site, MUTUAL_TLS_FLAGS, 'https');
  await site.observe('get colour', 'put colour new');
  await site.observeMembers();
  site.clientFlags = site.clientFlags.replace('$CLIENT', '$CLIENT3');
  await site.observe('get colour');
}

/** Patroni's guides use the v2 API, and replace a broken member by removing its member/. */
async function patroniReplacesMember(site: Site): Promise<void> {
  const flags = `--initial-cluster=${threeMembers('http')} --enable-v2=true
    --initial-election-tick-advance=false --strict-reconfig-check=false`;
  await startThree(site, flags);
  await site.observe('put colour blue');
  await site.observeMembers();
  await site.observeHttp('http://$CLIENT/v2/keys/service/leader?value=a', { method: 'PUT' });
  const id = /^(\w+), started, m3,/m.exec(await site.etcdctl('member list'))?.[1];
  await site.stop('SIGTERM', ['$CLIENT3']);
  // etcd's leader drops a membership change until it has applied its earlier entries.
  await site.etcdctl('put barrier 1');
  await site.etcdctl(`member remove ${id}`);
  await site.etcdctl('put barrier 2');
  await site.shell('rm -rf m3/member');
  await site.etcdctl('member add m3 --peer-urls=http://$PEER3');
  // A linearizable read makes sure that the second member knows of the third.
  site.clientFlags = '--endpoints=$CLIENT2';
  await site.observe('get colour');
  const joining = `${flags} ${SLOW_ELECTIONS} --initial-cluster-state=existing`;
  await site.start(member('3', joining), '$CLIENT3');
  await site.observeMembers();
  await site.observeHttp('http://$CLIENT3/v2/keys/service/leader?quorum=true');
}

/** etcd has kept its WAL on another disk, and was killed before it wrote its database. */
async function takeOverWithWalDir(site: Site): Promise<void> {
  const launch = member('', '--wal-dir=fast-disk --enable-v2 --backend-batch-interval=1h');
  await site.start(launch, '$CLIENT', 'etcd');
  await site.observe('put colour blue');
  await site.observeHttp('http://$CLIENT/v2/keys/old?value=1', { method: 'PUT' });
  await site.stop('SIGKILL');
  await site.start(launch);
  await site.observe('get colour');
  await site.observeHttp('http://$CLIENT/v2/keys/old');
}

const DEPLOYMENTS: Readonly<Record<string, Deployment>> = {
  "OpenShift's cluster restore": openShift,
  'a restore with only a file name': restoreWithDefaults,
  "the start from a snapshot in Bitnami's Helm chart": bitnamiFromSnapshot,
  "a restore of three members with etcd's tool, with mutual TLS": restoreThreeWithEtcdTool,
  "replacing a member of Patroni's cluster": patroniReplacesMember,
  'a restart on the files of an etcd with --wal-dir': takeOverWithWalDir,
};

for (const [name, deployment] of Object.entries(DEPLOYMENTS)) {
  t.test(`${name}: same result as etcd`, needs('etcd', 'etcdctl'), (t) => compare(t, deployment));
}
