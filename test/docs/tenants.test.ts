/** Follows docs/operate/tenants.md on the deployed cluster, with two real API servers. */

import { join } from 'node:path';
import t from 'tap';
import { Child } from '../support/child.ts';
import { Deployment } from '../support/cluster/deployed.ts';
import { guideLines, guideSettings } from '../support/cluster/tenants-guide.ts';
import { type ApiServer, startApiServer } from '../support/conformance/api-server.ts';
import { freePorts } from '../support/free-ports.ts';
import { COMMAND, SHELL_COMMAND } from '../support/program.ts';
import { needs } from '../support/requirements.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const MAPS = '/api/v1/namespaces/default/configmaps';

t.setTimeout(600_000);

t.test(
  'two tenants are added, limited, restored and removed',
  needs('kube-apiserver'),
  async (t) => {
    const cwd = temporaryDirectory(t);
    const ports = await freePorts(6);
    const deployment = await Deployment.create(
      cwd,
      [0, 1, 2].map((id) => ({ address: '127.0.0.1', native: ports[id]!, client: ports[3 + id]! })),
    );
    for (const id of deployment.places.keys()) {
      const args = deployment.serveArgs(id, join(cwd, `node-${id}`));
      new Child([...COMMAND, ...args], { environment: guideSettings() }).endWith(t);
    }
    await deployment.enableAuth();

    const shell = (line: string, user = 'root') => {
      const environment = {
        KVORUM_ENDPOINTS: deployment.endpoints('native').join(),
        KVORUM_COMMAND_TIMEOUT: '60s',
        KVORUM_CACERT: 'certs/ca.crt',
        KVORUM_CERT: `certs/${user}.crt`,
        KVORUM_KEY: `certs/${user}.key`,
      };
      const command = ['bash', '-c', line.replace(/^kvorum/, SHELL_COMMAND)];
      return new Child(command, { cwd, environment, timeoutMs: 120_000 }).outcome();
    };
    const succeed = async (...lines: string[]): Promise<void> => {
      for (const line of lines) t.match(await shell(line), { code: 0 }, line);
    };
    const addTenant = async (TENANT: string): Promise<ApiServer> => {
      await succeed(...guideLines('add', { TENANT }), ...guideLines('limit', { TENANT }));
      const flags = guideLines('api-server', { TENANT }).map((line) =>
        line.slice('--'.length).replace('=certs/', `=${cwd}/certs/`).split('='),
      );
      const servers = deployment.endpoints('client').map((endpoint) => `https://${endpoint}`);
      const own = { 'etcd-servers': servers.join(), 'authorization-mode': 'RBAC' };
      return await startApiServer(t, [], { ...own, ...Object.fromEntries(flags) });
    };
    const create = ({ ask }: ApiServer, name: string) =>
      ask<{ message?: string }>('POST', MAPS, { metadata: { name } });
    const statusOf = async ({ ask }: ApiServer, name: string) =>
      (await ask('GET', `${MAPS}/${name}`)).status;

    const shop = await addTenant('shop');
    const neighbour = await addTenant('shop2');
    t.equal((await create(shop, 'old')).status, 201);
    t.equal(await statusOf(neighbour, 'old'), 404);
    t.match((await shell('kvorum get /shop2/ --prefix', 'shop')).errorOutput, 'permission denied');
    t.match((await shell('kvorum compaction 2', 'shop')).errorOutput, 'permission denied');
    const { output: ownQuotas } = await shell('kvorum quota list', 'shop');
    t.strictSame(ownQuotas.match(/\/shop2?\//g), ['/shop/']);

    await succeed('kvorum backup wait');
    const TIME = new Date().toISOString();
    await succeed('kvorum backup wait');
    t.equal((await shop.ask('DELETE', `${MAPS}/old`)).status, 200);
    t.equal((await create(neighbour, 'new')).status, 201);
    const restore = guideLines('restore', {
      TENANT: 'shop',
      TIME,
      BACKUPS: deployment.backupTarget,
    });
    await succeed('kvorum backup wait', ...restore);
    t.strictSame([await statusOf(shop, 'old'), await statusOf(neighbour, 'new')], [200, 200]);

    await succeed('kvorum quota set /shop/ --keys 1');
    t.match((await create(shop, 'more')).body.message, 'quota');
    t.equal((await create(neighbour, 'more')).status, 201);

    await shop.stop();
    await succeed(...guideLines('remove', { TENANT: 'shop' }));
    const listings = ['get / --prefix --keys-only', 'quota list', 'rate-limit list', 'user list'];
    for (const listing of [...listings, 'role list']) {
      const { output } = await shell(`kvorum ${listing}`);
      t.strictSame([...new Set(output.match(/\bshop2?\b/g))], ['shop2'], listing);
    }
    t.equal((await create(neighbour, 'last')).status, 201);
  },
);
