/** Credentials from flags and variables, and password prompts that never echo or save input. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ErrorCode, FrameType, LoginMethod } from '../../../../include/rpc.ts';
import { serve, startFakeNode } from '../../../support/client/fake-node.ts';
import { runCommand, startCommand, startShell } from '../../../support/commands/fake-terminal.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const node = await startFakeNode(0, (asked) => {
  if (asked.request.type === FrameType.Login) asked.reject(ErrorCode.AuthNotEnabled);
  else serve(0)(asked);
});
t.teardown(() => node.close());
t.afterEach(() => {
  node.requests.length = 0;
});

/** Returns the logins that the node received, as `name:password`. */
function logins(): string[] {
  return node.requests.flatMap((request) => {
    if (request.type !== FrameType.Login) return [];
    const { body } = request;
    return body.method === LoginMethod.Password ? [`${body.user}:${body.password}`] : ['?'];
  });
}

type Variables = Readonly<Record<string, string>>;

const cases: readonly (readonly [string, Variables, string | undefined])[] = [
  ['get a', {}, undefined],
  ['get a --user ann:pw', {}, 'ann:pw'],
  ['get a --user ann:p:w', {}, 'ann:p:w'],
  ['get a --user ann --password pw', {}, 'ann:pw'],
  ['get a --user a:b --password pw', {}, 'a:b:pw'],
  ['get a --password pw', {}, undefined],
  ['get a', { KVORUM_USER: 'ann:pw' }, 'ann:pw'],
  ['get a', { KVORUM_USER: 'ann', KVORUM_PASSWORD: 'pw' }, 'ann:pw'],
  ['get a', { ETCDCTL_USER: 'ann:pw' }, 'ann:pw'],
  ['get a', { ETCDCTL_USER: 'ann', ETCDCTL_PASSWORD: 'pw' }, 'ann:pw'],
  ['get a', { ETCDCTL_USER: 'ann:pw', KVORUM_USER: 'bob:pw' }, 'bob:pw'],
  ['get a --user ann', { KVORUM_PASSWORD: 'pw' }, 'ann:pw'],
  ['get a --user ann:pw', { KVORUM_USER: 'bob', KVORUM_PASSWORD: 'other' }, 'ann:pw'],
];
for (const [line, variables, expected] of cases) {
  t.test(`${Object.entries(variables).join(' ')} ${line}`, async (t) => {
    const environment = { KVORUM_ENDPOINTS: node.endpoint, ...variables };
    const { exitCode, out } = await runCommand(line.split(' '), { environment });
    t.strictSame(logins(), expected === undefined ? [] : [expected]);
    t.strictSame([exitCode, out], [0, 'a\nA\n']);
  });
}

const environment = { KVORUM_ENDPOINTS: node.endpoint };

t.test('a missing password is read from the first line of piped stdin', async (t) => {
  const words = ['put', 'a', '--user', 'ann'];
  const { exitCode, err, out } = await runCommand(words, { environment, input: 'pw\none\ntwo\n' });
  t.strictSame(logins(), ['ann:pw']);
  t.match(node.requests.at(-1), { body: { value: Buffer.from('one\ntwo\n') } });
  t.strictSame([exitCode, out, err], [0, 'OK\n', 'Password: \n']);
});

t.test('a rejected password exits with code 2 and is not printed', async (t) => {
  const wary = await startFakeNode(0, ({ reject }) => reject(ErrorCode.AuthFailed));
  t.teardown(() => wary.close());
  const words = ['get', 'a', '--user', 'ann:no'];
  const { exitCode, err } = await runCommand(words, {
    environment: { KVORUM_ENDPOINTS: wary.endpoint },
  });
  t.equal(exitCode, 2);
  t.match(err, 'Error: etcdserver: authentication failed, invalid user ID or password');
  t.notMatch(err, ':no');
});

t.test('a new password must be non-empty and typed the same twice', async (t) => {
  const add = ['user', 'add', 'ann'];
  const cases = [
    ['one\ntwo\n', 'Error: given passwords are different\n'],
    ['\n', 'Error: empty password\n'],
    ['', 'Error: empty password\n'],
  ] as const;
  for (const [input, complaint] of cases) {
    const { exitCode, err } = await runCommand(add, { environment, input });
    t.equal(exitCode, 128);
    t.ok(err.endsWith(complaint), err);
  }
  t.equal(node.requests.length, 0, 'no request was sent');
});

t.test(
  'only etcdctl adds a user with an empty password, from a pipe or after a colon',
  async (t) => {
    const root = await startFakeNode(0, ({ reject }) => reject(ErrorCode.PermissionDenied));
    t.teardown(() => root.close());
    const options = { environment: { KVORUM_ENDPOINTS: root.endpoint }, input: '\n' };
    for (const words of [['ann:'], ['ann', '--interactive=false']]) {
      const add = ['user', 'add', ...words, `--endpoints=${root.endpoint}`];
      t.equal((await runCommand(add, options)).err, 'Error: empty password\n');
      t.match((await runCommand(['etcdctl', ...add], options)).err, 'permission denied');
    }
  },
);

t.test('a password typed on a TTY is not echoed', async (t) => {
  const screen = { isTTY: true, rows: 24, columns: 80 } as const;
  const command = startCommand(['get', 'a', '--user', 'ann'], environment, screen);
  Object.assign(command.input, { isTTY: true });
  await command.complained('Password: ');
  command.input.write('hidder\x7fn\r');
  const { exitCode, out, err } = await command.ended;
  t.strictSame(logins(), ['ann:hidden']);
  t.strictSame([exitCode, out, err], [0, 'a\nA\n', 'Password: \n']);
});

t.test('the shell prompts once, and neither echoes nor saves prompted passwords', async (t) => {
  const directory = temporaryDirectory(t);
  const history = join(directory, 'history');
  const variables = { ...environment, KVORUM_USER: 'ann', KVORUM_HISTORY: history };
  const shell = startShell(variables);
  await shell.complained('Password: ');
  shell.input.write('first\r');
  await shell.printed('kvorum> ');
  for (const line of ['get a', 'get a --user bob:second', 'user passwd ann']) {
    shell.input.write(`${line}\r`);
    if (line.startsWith('get')) await shell.printed('A\n');
  }
  await shell.complained('Password of ann: ');
  shell.input.write('third\r');
  await shell.complained('Type password of ann again for confirmation: ');
  shell.interrupt();
  await shell.printed('^C\n');
  await shell.printed('kvorum> ');
  shell.input.write('exit\r');

  const { exitCode, out, err } = await shell.ended;
  t.equal(exitCode, 0);
  t.strictSame(logins(), ['ann:first', 'bob:second']);
  t.notMatch(out + err, /first|third/);
  t.equal(readFileSync(history, 'utf8'), 'get a\nuser passwd ann\nexit\n');
});
