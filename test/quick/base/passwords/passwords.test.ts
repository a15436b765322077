import { readdirSync, readFileSync } from 'node:fs';
import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { Passwords } from '../../../../src/base/passwords/passwords.ts';

const COST = 4;

/** The hash of `geheim` that etcd 3.4 generated. */
const OF_ETCD = '$2a$10$9J6uy//UNeOvKGVHTIQ/JOb67cGc/av76G64BlePwtN8hBmvtY1f2';

t.test('a hash matches only its own password', async (t) => {
  const passwords = new Passwords();
  t.teardown(() => passwords.close());
  const hash = await passwords.hash('geheim', COST);
  t.match(hash, /^\$2a\$04\$.{53}$/, 'in the format of etcd');
  t.not(await passwords.hash('geheim', COST), hash, 'each has a salt of its own');
  t.ok(await passwords.verify('geheim', hash));
  t.notOk(await passwords.verify('Geheim', hash));
  t.notOk(await passwords.verify('geheim', 'no hash'));
  t.notOk(await passwords.verify('geheim', ''));
});

t.test('a hash made by etcd is verified', async (t) => {
  const passwords = new Passwords();
  t.teardown(() => passwords.close());
  t.ok(await passwords.verify('geheim', OF_ETCD));
  t.notOk(await passwords.verify('geheim ', OF_ETCD));
});

t.test('a password that bcrypt would truncate is rejected', async (t) => {
  const passwords = new Passwords();
  t.teardown(() => passwords.close());
  const longest = 'é'.repeat(36);
  t.ok(await passwords.verify(longest, await passwords.hash(longest, COST)));
  await t.rejects(passwords.hash(`${longest}x`, COST), { code: ErrorCode.PasswordTooLong });
});

function countLowPriorityThreads() {
  const nices = readdirSync('/proc/self/task').map((id) => {
    const fields = readFileSync(`/proc/self/task/${id}/stat`, 'utf8').split(') ')[1]!.split(' ');
    return Number(fields[16]);
  });
  return nices.filter((nice) => nice === 10).length;
}

t.test('the thread lowers its priority only under sustained load', async (t) => {
  const passwords = new Passwords();
  t.teardown(() => passwords.close());
  const hash = (count: number) =>
    Promise.all(Array.from({ length: count }, () => passwords.hash('x', COST)));
  await hash(16);
  t.equal(countLowPriorityThreads(), 0, 'a few logins do not queue behind other work');
  await hash(100);
  t.equal(countLowPriorityThreads(), 1, 'a flood lowers this thread and no other');
});

t.test('closing rejects pending jobs', async (t) => {
  const passwords = new Passwords();
  const asked = passwords.hash('x', 14);
  const told = t.rejects(asked, { code: ErrorCode.Stopped });
  await passwords.close();
  await told;
});
