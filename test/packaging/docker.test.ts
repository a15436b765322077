/** The commands of docs/operate/containers.md, under a dockerd in the test's own namespaces. */

import { join } from 'node:path';
import t from 'tap';
import { BINARY, buildImage } from '../support/kube-node/images.ts';
import { isolate } from '../support/kube-node/isolate.ts';
import { attempt, run, startDaemon, untilSucceeds } from '../support/kube-node/processes.ts';
import { recipe } from '../support/packaging/recipe.ts';
import { findProgram, skipFileWithout } from '../support/requirements.ts';
import { ROOT } from '../support/runner/suites.ts';

skipFileWithout('dockerd', 'docker', 'docker-compose', 'skopeo', 'iptables');
t.setTimeout(900_000);
process.chdir(await isolate((home) => buildImage(join(home, 'target/image'))));
process.env.DOCKER_HOST = 'unix:///run/docker.sock';

/** Client timeouts for a busy host. */
const PATIENT = '--dial-timeout=60s --command-timeout=120s';
const COMPOSE = 'docker compose -f packaging/compose/compose.yaml';

const fromHost = (port: number, command: string) =>
  run(`${BINARY} --endpoints=127.0.0.1:${port} ${PATIENT} ${command}`);

t.before(async () => {
  await run(`ln -s '${ROOT}/packaging' .; mkdir -p .docker/cli-plugins; echo {} >daemon.json`);
  await run(`ln -s '${findProgram('docker-compose')}' .docker/cli-plugins`);
  startDaemon('dockerd', ['--config-file=daemon.json']);
  await untilSucceeds('docker version');
});

t.test('Compose runs three members, whose data outlives their containers', async (t) => {
  const [make, ...commands] = recipe('containers.md', 'Run in containers');
  t.equal(make, 'make image');
  const outputs = [];
  for (const line of commands) {
    outputs.push(await run(line.includes(' exec ') ? `${line} ${PATIENT}` : line));
  }
  t.strictSame(outputs.slice(-2), ['OK\n', 'greeting\nhello\n']);
  const inspect = (format: string) => run(`docker inspect -f '${format}' $(docker ps -aq)`);
  t.equal(
    await inspect('{{.State.Health.Status}} {{.HostConfig.ReadonlyRootfs}}'),
    'healthy true\n'.repeat(3),
  );
  t.match(await run(`${COMPOSE} port kvorum-1 2379`), /^127\.0\.0\.1:22379$/m);

  await run(`${COMPOSE} stop kvorum-0`);
  t.equal(await fromHost(22379, 'put from host'), 'OK\n');
  await run(`${COMPOSE} stop`);
  t.equal(await inspect('{{.State.ExitCode}}'), '0\n'.repeat(3), 'all stop cleanly', {
    log: await run(`${COMPOSE} logs --tail 12`),
  });
  await run(`${COMPOSE} down; ${COMPOSE} up --detach --wait`);
  t.equal(await fromHost(2379, 'get from'), 'from\nhost\n');
  await run(`${COMPOSE} down --volumes`);
});

t.test('docker run starts a single node without root, and stops it cleanly', async (t) => {
  const ended = attempt(recipe('containers.md', 'Run a single node')[0]!);
  await untilSucceeds('curl -f http://127.0.0.1:2379/readyz');
  t.equal(await fromHost(2379, 'put a 1'), 'OK\n');
  const id = (await run('docker ps -q')).trim();
  const status = await run(`cat /proc/$(docker inspect -f '{{.State.Pid}}' ${id})/status`);
  t.match(status, /^Uid:\t65532\t65532/m);
  t.equal(await run(`docker exec ${id} etcdctl ${PATIENT} get a`), 'a\n1\n');
  await run(`docker exec ${id} kvorum ${PATIENT} snapshot save saved.db`);
  t.match(await run(`docker exec ${id} etcd --version`), /^etcd Version: 3\./);
  await run(`docker stop ${id}`);
  t.has(await ended, { isOk: true });
});
