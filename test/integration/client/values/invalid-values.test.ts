/** A stored value that cannot be decoded stays out of the logs. */

import { inspect } from 'node:util';
import t from 'tap';
import { warningsOf } from '../../../support/client/library-cluster.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const { client } = await clusterFor(t, 1);

const quoting = (value) => ({ issues: [{ message: `received ${value}` }] });
const schema = { '~standard': { version: 1, vendor: 'test', validate: quoting } };

t.test("no warning quotes a value by way of a parser's or a schema's message", async (t) => {
  await client.put('app/plain', 'hunter2');
  await client.put('app/quoted', '"hunter2"');
  await client.workQueue('jobs').add('hunter2');
  const rethrow = (error) => Promise.reject(error);
  const warnings = await warningsOf(async () => {
    for (const options of [{}, { onInvalid: rethrow }]) {
      const view = await client.json('app/', { schema }).view(options);
      await view.close();
    }
    await client.workQueue('jobs', { schema }).tryTake();
  });
  t.equal(warnings.length, 5);
  for (const warning of warnings)
    t.match(
      warning,
      /invalid value for key "[^"]+": (it is not valid JSON|the schema rejects it)$/,
    );
});

t.test('an error for a value that is not JSON does not quote it', async (t) => {
  await client.put('broken', 'hunter2');
  const json = client.json();
  for (const call of [() => json.get('broken'), () => json.update('broken', () => 1)]) {
    const shown = inspect(await call().catch((error) => error));
    t.match(shown, 'it is not valid JSON');
    t.notMatch(shown, 'hunter2');
  }
});

t.test("a schema's or a codec's report on a stored value is only in the details", async (t) => {
  await client.put('secret', '"hunter2"');
  const fail = (value) => {
    throw new Error(`received ${value}`);
  };
  const throwing = { '~standard': { ...schema['~standard'], validate: fail } };
  for (const collection of [
    client.json('', { schema }),
    client.json('', { schema: throwing }),
    client.collection('', { encode: String, decode: fail }),
  ]) {
    for (const call of [
      () => collection.get('secret'),
      () => collection.update('secret', String),
    ]) {
      const error = await call().catch((thrown) => thrown);
      t.equal(error.name, 'InvalidValueError');
      t.notMatch(inspect(error, { depth: null }), 'hunter2');
      t.match(inspect(error.cause.details), 'hunter2');
    }
  }
  await t.rejects(client.json('', { schema }).put('new', 5), /received 5/, "a put's own value");
});

t.test('an update that returns undefined writes nothing, and only for a missing key', async (t) => {
  for (const values of [client.json(), client.text()]) {
    const updated = await values.update('missing', (current) => current);
    t.strictSame(updated, { value: undefined, revision: 0 });
  }
  t.equal(await client.get('missing'), undefined);
  await client.put('present', '1');
  await t.rejects(
    client.json().update('present', () => undefined),
    /cannot represent undefined/,
  );
});
