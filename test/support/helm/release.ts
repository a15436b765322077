/** Changes and inspects the release `kvorum` on the node of stage.ts. */

import { writeFileSync } from 'node:fs';
import type { Test } from 'tap';
import { attempt, eventually, run } from '../kube-node/processes.ts';
import { RECIPES } from './recipes.ts';
import { type ClientName, post, Writer } from './writer.ts';

/** Starts a command that changes some values. */
export const UPGRADE = 'helm upgrade kvorum packaging/helm/kvorum --reuse-values';

/** No check can foresee this: the new pod fits on no node. */
export const TOO_LARGE = '--set resources.requests.cpu=10000';

/** The members after the install. */
export const THREE = ['0 kvorum-0', '1 kvorum-1', '2 kvorum-2'];

/** The members after the first scale-up. */
export const FIVE = [...THREE, '3 kvorum-3', '4 kvorum-4'];

const MEMBER_PODS = 'pods -l app.kubernetes.io/component=member';
const SCALE = '-l app.kubernetes.io/component=scale';

let writer: Writer | undefined;
let isWriting = false;

/** Runs the commands of a section of the manual, or a slice of them. */
export async function follow(section: string, start?: number, end?: number): Promise<void> {
  for (const command of RECIPES.get(section)!.slice(start, end)) await run(command);
}

/** Runs `kvorum` in a pod. */
export function exec(ordinal: number, line: string): Promise<string> {
  const flags = '--endpoints=kvorum.default.svc:2379 --command-timeout=60s';
  return run(`kubectl exec kvorum-${ordinal} -- kvorum ${line} ${flags}`);
}

/** Returns the UIDs of the members' pods. */
export async function podIds(): Promise<string[]> {
  return (await run(`kubectl get ${MEMBER_PODS} -o jsonpath='{.items[*].metadata.uid}'`)).split(
    ' ',
  );
}

/** Waits until a pod has been replaced by one that does not run. */
export async function untilPending(pod: string): Promise<void> {
  await eventually(pod, async () => (await run(`kubectl get pod ${pod}`)).includes('Pending'));
}

/** Returns the contents of Secrets, by key. */
export async function readSecrets(names: string): Promise<Record<string, string>[]> {
  const { items } = JSON.parse(await run(`kubectl get secret ${names} -o json`));
  return items.map(({ data }: { data: object }) => data);
}

/** Saves the files of the Secrets, waits until the Service responds, and starts the writer. */
export async function startWriter(clients?: readonly ClientName[]): Promise<void> {
  for (const data of await readSecrets('kvorum-tls kvorum-root')) {
    for (const [name, value] of Object.entries(data)) {
      writeFileSync(name, value, { encoding: 'base64', mode: 0o600 });
    }
  }
  const password = await run('cat password');
  await eventually('the Service', () => post('/v3/auth/authenticate', { name: 'root', password }));
  writer = new Writer(clients);
  isWriting = true;
}

/** Stops the writer. Its keys are still expected. */
export async function stopWriter(): Promise<void> {
  isWriting = false;
  await writer?.stop();
}

/** Removes `when-full` from values.yaml, which leaves it to the chart. */
export async function unsetWhenFull(): Promise<void> {
  await run("sed -i '/when-full:/d' values.yaml");
}

/** Returns the pods' setting of `when-full`, or '' if they have none. */
export function readWhenFull(): Promise<string> {
  const path = '.spec.template.spec.containers[0].env[?(@.name=="KVORUM_WHEN_FULL")].value';
  return run(`kubectl get statefulset kvorum -o jsonpath='{${path}}'`);
}

/** Installs as the manual says, and starts the writer. */
export async function install(t: Test): Promise<void> {
  await follow('Install');
  await startWriter();
  await expectMembers(t, THREE);
}

/**
 * Waits for the pods, and checks that no write has failed and that every pod has every key.
 *
 * @param members `ID NAME` of each voter
 */
export async function expectMembers(t: Test, members: readonly string[]): Promise<void> {
  await eventually(
    `${members.length} pods`,
    async () => (await podIds()).length === members.length,
  );
  await run(`kubectl wait ${MEMBER_PODS} --for=condition=Ready --timeout=5m`);
  const listed = await eventually('the promotion of all members', async () => {
    const lines = (await exec(0, 'member list')).trim().split('\n');
    const rows = lines.map((line) => line.split(', '));
    const isSettled = rows.every((row) => row[2] !== '' && row.at(-1) === 'false');
    return isSettled && rows.map(([id, , name]) => `${id} ${name}`);
  });
  t.strictSame(listed, members);
  if (isWriting) await writer!.progress();
  t.strictSame(writer!.failures.splice(0), [], 'no write failed');
  const keys = [...writer!.acknowledged];
  for (const ordinal of members.keys()) {
    const get = 'kvorum get write/ --prefix --keys-only --command-timeout=60s';
    const stored = new Set((await run(`kubectl exec kvorum-${ordinal} -- ${get}`)).split('\n'));
    const lost = keys.filter((key) => !stored.has(key));
    t.strictSame(lost, [], `kvorum-${ordinal} has all ${keys.length} keys`);
  }
}

/** Checks that a command fails and changes no StatefulSet, and that it or the Job says why. */
export async function expectRefusal(t: Test, command: string, reason: RegExp): Promise<void> {
  const getGeneration = `kubectl get statefulsets -o jsonpath='{.items[*].metadata.generation}'`;
  const before = await run(getGeneration);
  const { isOk, output } = await attempt(command);
  t.notOk(isOk, `refused: ${command}`);
  t.match(output + (await run(`kubectl describe pod ${SCALE}`)), reason);
  t.equal(await run(getGeneration), before, 'no pod changes');
  await run(`kubectl delete job ${SCALE} --cascade=foreground`);
}
