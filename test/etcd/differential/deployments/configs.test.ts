/**
 * The settings with which well-known projects start etcd have the same effect in kvorum. Each case
 * has the kinds of settings that its project uses, with local addresses and paths.
 */

import { generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import {
  compare,
  type Deployment,
  MUTUAL_TLS_FLAGS,
  type Site,
} from '../../../support/differential/deployments/site.ts';
import { needs } from '../../../support/requirements.ts';

t.setTimeout(1_200_000);

const TLS_FILES = 'cert-file: member.crt, key-file: member.key, trusted-ca-file: ca.crt';

function urlKeys(scheme: string): string {
  return `
listen-client-urls: ${scheme}://$CLIENT
advertise-client-urls: ${scheme}://$CLIENT
listen-peer-urls: ${scheme}://$PEER
initial-advertise-peer-urls: ${scheme}://$PEER`;
}

function urlVariables(scheme: string): string {
  return `
    ETCD_LISTEN_CLIENT_URLS=${scheme}://$CLIENT ETCD_ADVERTISE_CLIENT_URLS=${scheme}://$CLIENT
    ETCD_LISTEN_PEER_URLS=${scheme}://$PEER ETCD_INITIAL_ADVERTISE_PEER_URLS=${scheme}://$PEER`;
}

async function observeBasics(site: Site): Promise<void> {
  await site.observe('put colour blue', 'get colour');
  await site.observeMembers();
}

async function enableAuth(site: Site): Promise<void> {
  await site.observe('user add root:secret', 'user grant-role root root', 'auth enable');
  const refusal = await site.etcdctl('get colour').catch(String);
  site.observations.push(`anonymous: ${/Error: etcdserver: .*/.exec(refusal)?.[0]}`);
  await site.observe('--user=root:secret get colour');
}

async function kubespray(site: Site): Promise<void> {
  await site.issueCertificates();
  const tls = ['ETCD', 'ETCD_PEER'].map(
    (prefix) => `${prefix}_CERT_FILE=member.crt ${prefix}_KEY_FILE=member.key
      ${prefix}_TRUSTED_CA_FILE=ca.crt ${prefix}_CLIENT_CERT_AUTH=True`,
  );
  await site.start({
    variables: `${urlVariables('https')} ${tls.join(' ')} ETCD_NAME=etcd1 ETCD_DATA_DIR=data
      ETCD_INITIAL_CLUSTER=etcd1=https://$PEER ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd ETCD_PROXY=off
      ETCD_METRICS=basic ETCD_AUTO_COMPACTION_RETENTION=8 ETCD_SNAPSHOT_COUNT=10000
      ETCD_ELECTION_TIMEOUT=1250 ETCD_HEARTBEAT_INTERVAL=250`,
  });
  await observeBasics(site);
}

/** The config file is in the data directory, and a reset restarts with one more key. */
async function k3s(site: Site): Promise<void> {
  await site.issueCertificates();
  const config = `${urlKeys('https')}
name: server-1a2b3c4d
data-dir: db
listen-metrics-urls: http://$METRICS
client-transport-security: {${TLS_FILES}, client-cert-auth: true}
peer-transport-security: {${TLS_FILES}, client-cert-auth: true}
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
logger: zap
log-outputs:
- stderr
`;
  site.write('db/config', config);
  await site.start({ flags: '--config-file=db/config' });
  await observeBasics(site);
  await site.observeHttp('http://$METRICS/health');
  await site.stop();
  await site.shell('test -d db/member/wal; ls db');
  site.write('db/config', `${config}force-new-cluster: true\n`);
  await site.start({ flags: '--config-file=db/config' });
  await site.observe('get colour');
}

async function k0s(site: Site): Promise<void> {
  await site.issueCertificates();
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  site.write('jwt.pub', String(publicKey.export({ type: 'spki', format: 'pem' })));
  site.write('jwt.key', String(privateKey.export({ type: 'pkcs1', format: 'pem' })));
  const ciphers = ['ECDSA', 'RSA'].map((key) => `TLS_ECDHE_${key}_WITH_AES_128_GCM_SHA256`);
  await site.start({
    flags: `--name=controller --data-dir=data --log-level=info --enable-pprof=false
      ${MUTUAL_TLS_FLAGS}
      --listen-client-urls=https://$CLIENT --advertise-client-urls=https://$CLIENT
      --listen-peer-urls=https://$PEER --initial-advertise-peer-urls=https://$PEER
      --auth-token=jwt,pub-key=jwt.pub,priv-key=jwt.key,sign-method=RS512,ttl=10m
      --cipher-suites=${ciphers} --bcrypt-cost=4`,
    variables: 'ETCD_UNSUPPORTED_ARCH=arm64',
  });
  await observeBasics(site);
  await enableAuth(site);
}

/** These guides keep keys that etcd has removed, and one that it never had. */
async function manualKubernetes(site: Site): Promise<void> {
  await site.issueCertificates();
  site.write(
    'etcd.yml',
    `${urlKeys('https')}
name: 'master01'
initial-cluster: 'master01=https://$PEER'
client-transport-security: {${TLS_FILES}, ca-file: ca.crt, client-cert-auth: true, auto-tls: true}
peer-transport-security: {${TLS_FILES}, ca-file: ca.crt, peer-client-cert-auth: true}
debug: false
log-package-levels:
log-outputs: [default]
`,
  );
  await site.start({ flags: '--config-file etcd.yml' });
  await observeBasics(site);
  await site.shell('ls -d *.etcd');
}

async function gardener(site: Site): Promise<void> {
  site.write(
    'etcd.yaml',
    `${urlKeys('http')}
name: etcd-main-0
data-dir: data/new.etcd
initial-cluster: etcd-main-0=http://$PEER
metrics: extensive
enable-grpc-gateway: false
quota-backend-bytes: 8589934592
auto-compaction-mode: periodic
auto-compaction-retention: 30m
next-cluster-version-compatible: false
`,
  );
  await site.start({ flags: '--config-file etcd.yaml' });
  await observeBasics(site);
  await site.observeHttp('http://$CLIENT/v3/kv/range', { method: 'POST', body: '{}' });
}

/** The image exports variables of its own, and passes the generated certificate to etcdctl. */
async function bitnami(site: Site): Promise<void> {
  await site.start({
    variables: `${urlVariables('https')} ETCD_NAME=etcd-0 ETCD_DATA_DIR=data ETCD_AUTO_TLS=true
      ETCD_PEER_AUTO_TLS=true ETCD_CLIENT_CERT_AUTH=false ETCD_CERT_FILE= ETCD_INITIAL_CLUSTER=
      ETCD_LOG_LEVEL=info ETCD_ON_K8S=yes ETCD_DAEMON_USER=etcd ETCD_CONF_FILE=conf/etcd.yaml
      ETCD_SNAPSHOTS_DIR=snapshots ETCD_EXTRA_AUTH_FLAGS=--insecure-skip-tls-verify
      ETCD_ROOT_PASSWORD=secret ETCD_SERVICE_PORT_CLIENT=2379 ETCD_BCRYPT_COST=4`,
  });
  site.clientFlags = `--endpoints=https://$CLIENT --insecure-skip-tls-verify
    --cert=data/fixtures/client/cert.pem --key=data/fixtures/client/key.pem`;
  await observeBasics(site);
  await enableAuth(site);
}

/** A full file in which most keys are empty or have their default. */
async function apisix(site: Site): Promise<void> {
  const empty = 'data-dir wal-dir cors discovery discovery-proxy discovery-srv initial-cluster';
  site.write(
    'etcd.conf.yml',
    `${urlKeys('http')}
${empty.replace(/ |$/g, ':\n')}
name: gateway
quota-backend-bytes: 0
discovery-fallback: proxy
proxy: 'off'
proxy-failure-wait: 5000
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
client-transport-security: {cert-file: , key-file: , client-cert-auth: false, auto-tls: false}
auto-compaction-mode: periodic
auto-compaction-retention: "1"
`,
  );
  await site.start({ flags: '--config-file etcd.conf.yml' });
  await observeBasics(site);
  await site.observeHttp('http://$CLIENT/v2/keys/apisix/routes?dir=true', { method: 'PUT' });
}

/** Flags have one dash, and the rest is in variables. */
async function milvus(site: Site): Promise<void> {
  await site.start({
    flags: `-name meta -advertise-client-urls=http://$CLIENT -listen-client-urls http://$CLIENT
      -listen-peer-urls http://$PEER -initial-advertise-peer-urls http://$PEER --data-dir etcd`,
    variables: `ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000
      ETCD_QUOTA_BACKEND_BYTES=4294967296 ETCD_SNAPSHOT_COUNT=50000`,
  });
  await observeBasics(site);
}

/** No peer ever connects, and the advertised client URL is unusable on purpose. */
async function kubernetesTests(site: Site): Promise<void> {
  await site.start({
    flags: `--data-dir data --listen-client-urls http://$CLIENT
      --listen-peer-urls http://127.0.0.1:0
      --advertise-client-urls http://127.0.0.1:0 -log-level warn --quota-backend-bytes 8589934592`,
  });
  await observeBasics(site);
}

const DEPLOYMENTS: Readonly<Record<string, Deployment>> = {
  "Kubespray's environment file": kubespray,
  'the config file of k3s and RKE2': k3s,
  "k0s's flags": k0s,
  'the config file of guides that install Kubernetes by hand': manualKubernetes,
  "Gardener's config file": gardener,
  "the variables of Bitnami's image and Helm chart": bitnami,
  "APISIX's config file": apisix,
  "Milvus's Compose file": milvus,
  "the flags of Kubernetes' integration tests": kubernetesTests,
};

for (const [name, deployment] of Object.entries(DEPLOYMENTS)) {
  t.test(`${name}: same result as etcd`, needs('etcd', 'etcdctl'), (t) => compare(t, deployment));
}
