/** Password checks: correct logins are cached, and wrong ones are rate-limited. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import {
  FAILURES_KEPT_MAX,
  LOGINS_PER_ORIGIN_MAX,
  LoginQueue,
} from '../../../../src/node/identity/login-queue.ts';
import { LOGINS_SHARING_MAX, Logins } from '../../../../src/node/identity/logins.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const HOME = '10.0.0.1';

/** Creates logins in which a password is its own hash. `checks` counts the hash checks. */
function create(users: Record<string, string>) {
  const clock = new ManualClock();
  const seen = { checks: 0, hash: '' };
  const auth = {
    passwordHash: (name: string) => users[name] || undefined,
    user: (name: string) =>
      name in users
        ? { name, roles: [], passwordRevision: 1, hasPassword: users[name] !== '' }
        : undefined,
  };
  const isRight = async (password: string, hash: string): Promise<boolean> => {
    seen.checks += 1;
    seen.hash = hash;
    return password === hash;
  };
  const logins = new Logins({ auth, clock, isRight, bcryptCost: 8 });
  const check = (user: string, password: string, origin = HOME) =>
    new Promise<ErrorCode | 0>((resolve) => {
      logins.check({ user, password, origin }, (then) => then(0), resolve);
    });
  return { clock, seen, logins, check, users };
}

t.test('a successful login is cached until the password changes', async (t) => {
  const { seen, check, users } = create({ ann: 'geheim' });
  const checksOf = async (password: string): Promise<[ErrorCode | 0, number]> => {
    seen.checks = 0;
    return [await check('ann', password), seen.checks];
  };
  t.strictSame(await checksOf('geheim'), [0, 1]);
  t.strictSame(await checksOf('geheim'), [0, 0]);
  t.strictSame(await checksOf('Geheim'), [ErrorCode.AuthFailed, 1], 'a wrong one is checked');
  users.ann = 'other';
  t.strictSame(await checksOf('geheim'), [ErrorCode.AuthFailed, 1]);
  users.ann = 'geheim';
  t.strictSame(await checksOf('geheim'), [0, 1], 'the cache entry was dropped');
});

t.test('a cached login takes at most 0.1 ms of CPU time', async (t) => {
  const { logins, check } = create({ ann: 'geheim' });
  await check('ann', 'geheim');
  const login = { user: 'ann', password: 'geheim', origin: HOME };
  let rightCount = 0;
  const settle = (refusal: ErrorCode | 0): void => {
    if (refusal === 0) rightCount += 1;
  };
  const before = process.cpuUsage();
  for (let count = 0; count < 10_000; count += 1) logins.check(login, () => {}, settle);
  const { user, system } = process.cpuUsage(before);
  t.equal(rightCount, 10_000);
  t.ok(user + system < 1_000_000, `10,000 took ${(user + system) / 1_000} ms`);
});

t.test('the login cache does not speed up password guessing', async (t) => {
  const { logins, check } = create({ ann: 'geheim' });
  await check('ann', 'geheim');
  const told: string[] = [];
  const guess = (password: string, origin = HOME): void =>
    logins.check(
      { user: 'ann', password, origin },
      () => {}, // the member never catches up
      (refusal) => told.push(`${password} ${refusal}`),
    );
  for (const password of ['a', 'b', 'geheim']) guess(password);
  t.strictSame(told, [], 'the correct password waits for the earlier guesses');
  guess('geheim', '10.0.0.2');
  t.strictSame(told, ['geheim 0'], 'another origin is not delayed');

  for (let count = 0; count < 4; count += 1) await check('ann', `${count}`, '10.0.0.3');
  guess('geheim', '10.0.0.3');
  t.equal(told.length, 1, 'the cache does not bypass the backoff');
});

t.test('a storm of equal logins shares one check, and none is rejected', async (t) => {
  const { seen, check } = create({ ann: 'geheim' });
  const results = await Promise.all(Array.from({ length: 2_000 }, () => check('ann', 'geheim')));
  t.strictSame([new Set(results), seen.checks], [new Set([0]), 1]);
});

t.test('different wrong passwords are each checked, and fill the queue', async (t) => {
  const { seen, check } = create({ ann: 'geheim' });
  const results = [];
  for (let count = 0; count < 200; count += 1) {
    check('ann', `${count}`).then((rejection) => results.push(rejection));
  }
  await nextIteration();
  const counts = Map.groupBy(results, (rejection) => rejection);
  t.equal(seen.checks, 4, 'then the lane backs off');
  t.equal(counts.get(ErrorCode.AuthFailed).length, 4);
  t.equal(counts.get(ErrorCode.TooManyRequests).length, 200 - 1 - LOGINS_PER_ORIGIN_MAX);
});

t.test('a client that repeats an old password does not delay the new one', async (t) => {
  const { seen, check } = create({ ann: 'geheim' });
  const results = [];
  for (const password of [...Array(50).fill('old'), 'geheim']) {
    check('ann', password).then((rejection) => results.push(rejection));
    await nextIteration();
  }
  t.strictSame(results, [...Array(50).fill(ErrorCode.AuthFailed), 0]);
  t.equal(seen.checks, 51, 'each costs a check');
});

t.test('equal wrong passwords at once are each checked, and cause no backoff', async (t) => {
  const { seen, check } = create({ ann: 'geheim' });
  const results = await Promise.all(Array.from({ length: 200 }, () => check('ann', 'old')));
  t.strictSame([new Set(results), seen.checks], [new Set([ErrorCode.AuthFailed]), 200]);
  t.equal(await check('ann', 'geheim'), 0);
});

t.test('a repeated guess does not end the backoff of earlier ones', async (t) => {
  const { seen, check } = create({ ann: 'geheim' });
  for (const password of 'aabbccddee') {
    void check('ann', password);
    await nextIteration();
  }
  t.equal(seen.checks, 7, 'the fourth guess begins it');
});

t.test("a full queue does not reveal the password of another client's login", async (t) => {
  const { check } = create({ ann: 'geheim' });
  const first = check('ann', 'geheim');
  for (let count = 0; count < LOGINS_PER_ORIGIN_MAX; count += 1) void check('ann', `${count}`);
  const guesses = [check('ann', 'wrong'), check('ann', 'geheim')];
  t.strictSame(await Promise.all(guesses), [ErrorCode.TooManyRequests, ErrorCode.TooManyRequests]);
  t.equal(await first, 0);
});

t.test('equal logins fail together if the member cannot catch up', async (t) => {
  const { logins } = create({ ann: 'geheim' });
  const catchUps = [];
  const results = [];
  for (let count = 0; count < 3; count += 1) {
    const login = { user: 'ann', password: 'geheim', origin: HOME };
    logins.check(
      login,
      (then) => catchUps.push(then),
      (rejection) => results.push(rejection),
    );
  }
  catchUps[0](ErrorCode.NoLeader);
  t.strictSame(results, Array(3).fill(ErrorCode.NoLeader));
});

t.test(
  'equal logins beyond the limit are queued or rejected, also in the next storm',
  async (t) => {
    const { check, users } = create({ ann: 'first' });
    for (const password of ['first', 'second']) {
      users.ann = password;
      const results = await Promise.all(
        Array.from({ length: 3_000 }, () => check('ann', password)),
      );
      const rejected = results.filter((rejection) => rejection === ErrorCode.TooManyRequests);
      t.equal(rejected.length, 3_000 - 1 - LOGINS_SHARING_MAX - LOGINS_PER_ORIGIN_MAX);
    }
  },
);

t.test('guesses that cannot be checked still cause a backoff', async (t) => {
  for (const obstacle of [ErrorCode.TooManyRequests, ErrorCode.NoLeader]) {
    const { logins, check } = create({ ann: 'geheim' });
    await check('ann', 'geheim');
    const isFull = obstacle === ErrorCode.TooManyRequests;
    for (let count = 0; isFull && count <= LOGINS_PER_ORIGIN_MAX; count += 1)
      void check('x', `${count}`);
    const results = [];
    const guess = (password: string, origin = HOME): void =>
      logins.check(
        { user: 'ann', password, origin },
        (then) => then(isFull ? 0 : obstacle),
        (rejection) => results.push(rejection),
      );
    for (const password of ['geheim', 'a', 'b', 'c', 'd', 'geheim']) guess(password);
    guess('geheim', '10.0.0.2');
    t.strictSame(results, [0, ...Array(5).fill(obstacle), 0]);
  }
});

t.test('an unknown user costs the same hash check as a known one', async (t) => {
  const { check, seen } = create({ ann: 'geheim', bob: '' });
  t.equal(await check('ann', 'wrong'), ErrorCode.AuthFailed);
  t.equal(await check('nobody', 'wrong'), ErrorCode.AuthFailed);
  t.equal(seen.checks, 2);
  t.match(seen.hash, /^\$2a\$08\$.{53}$/, 'with the cost of new hashes');
  t.equal(await check('bob', 'x'), ErrorCode.NoPasswordUser);
  t.equal(await check('ann', 'x'.repeat(73)), ErrorCode.PasswordTooLong);
});

t.test('wrong passwords cause a backoff for that user and origin only', async (t) => {
  const { clock, check } = create({ ann: 'geheim', bob: 'bobs' });
  for (let count = 0; count < 4; count += 1) await check('ann', `${count}`);
  let isAnswered = false;
  const late = check('ann', 'geheim').then(() => {
    isAnswered = true;
  });
  t.equal(await check('bob', 'bobs'), 0);
  t.equal(await check('ann', 'geheim', '10.0.0.2'), 0);
  t.notOk(isAnswered);
  clock.advance(100);
  await late;
});

t.test('origins are served round-robin, each with a limited share of the queue', async (t) => {
  const lanes = new LoginQueue(new ManualClock());
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  const add = (user: string, origin: string): boolean =>
    lanes.add(user, origin, 'guess', (done) => {
      begun.push(user);
      ends.push(() => done(true));
    });
  for (let count = 0; count <= LOGINS_PER_ORIGIN_MAX; count += 1) add(`guess${count}`, 'bad');
  t.notOk(add('guess', 'bad'), "one is in progress, and the others fill the origin's share");
  t.ok(add('ann', HOME));
  for (let count = 0; count < 3; count += 1) ends[count]!();
  t.strictSame(begun.slice(0, 4), ['guess0', 'guess1', 'ann', 'guess2']);
});

t.test('the number of tracked login failures is bounded', async (t) => {
  const lanes = new LoginQueue(new ManualClock());
  const fail = (user, guess) => lanes.add(user, HOME, guess, (done) => done(false));
  for (let count = 0; count < 4; count += 1) fail('first', `${count}`);
  for (let count = 0; count < FAILURES_KEPT_MAX; count += 1) fail(`${count}`, 'guess');
  let isBegun = false;
  lanes.add('first', HOME, 'guess', () => {
    isBegun = true;
  });
  t.ok(isBegun, 'the oldest failure is evicted');
});
