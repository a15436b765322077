/** etcd's --cors and --host-whitelist flags, and disabling the JSON gateway. */

import { request } from 'node:http';
import t from 'tap';
import { gatewayFor } from '../../../support/gateway/test-gateway.ts';
import { answerTo } from '../../../support/http-client.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';

t.test('a gateway allows only the configured origins and host names', async (t) => {
  const lone = await LoneMember.start(t);
  const open = async (flags: Readonly<Record<string, string>>, hasJson = true) => {
    const gateway = await gatewayFor(t, lone.endpoint, lone.member.options.clusterId, {
      access: { ...tuningOf(flags).gateway.access, hasJson },
    });
    return async (path: string, headers: Readonly<Record<string, string>>) => {
      const method = path.startsWith('/v3') ? 'POST' : 'GET';
      const [port] = gateway.ports;
      const asked = request({ host: '127.0.0.1', port, path, method, headers, agent: false });
      const answer = await answerTo(asked, method === 'POST' ? '{}' : undefined);
      return [answer.status, answer.headers['access-control-allow-origin']];
    };
  };
  const any = await open({});
  t.strictSame(await any('/version', { host: 'x.example:1', origin: 'http://a' }), [200, '*']);

  const named = await open({ 'host-whitelist': 'localhost,kvorum.example', cors: 'https://a,b' });
  t.strictSame(await named('/version', { host: 'evil.example:2379' }), [421, undefined]);
  t.strictSame(await named('/v3/maintenance/status', { host: 'evil.example' }), [421, undefined]);
  const host = 'kvorum.example:2379';
  t.strictSame(await named('/version', { host, origin: 'https://a' }), [200, 'https://a']);
  t.strictSame(await named('/version', { host, origin: 'https://c' }), [200, undefined]);

  const bare = await open({}, false);
  t.strictSame(await bare('/v3/maintenance/status', {}), [404, '*']);
  t.strictSame(await bare('/version', {}), [200, '*']);
});
