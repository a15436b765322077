/**
 * Runs workloads on real etcd and on kvorum, in the same memory. Wherever etcd completes one,
 * kvorum must complete it without an error or a reconnection. Wherever etcd is killed, kvorum must
 * survive.
 */

import t from 'tap';
import { COMMAND } from '../program.ts';
import { findProgram, needsAll } from '../requirements.ts';
import { startStage } from './stage.ts';

async function outcomeOf(t, server, memoryMib, workload) {
  const stage = await startStage(t, server, memoryMib);
  const outcome = await Promise.race([
    stage.member.closed,
    workload(stage).then(
      () => (stage.reconnections() === 0 ? 'completed' : `${stage.reconnections()} reconnections`),
      (error) => `failed: ${error.message.replaceAll('\n', ' ')}`,
    ),
  ]);
  const version = await fetch(`http://${stage.endpoint}/version`).catch(() => undefined);
  return version?.ok ? outcome : 'killed';
}

/** Adds the tests of some workloads. @param programs what they need, apart from etcd */
export function referee(workloads, memoryMib, ...programs) {
  const found = ['etcd', 'etcdctl', ...programs].map((name) => [name, Boolean(findProgram(name))]);
  const options = {
    ...needsAll({ root: process.getuid() === 0, ...Object.fromEntries(found) }),
    timeout: 600_000,
  };
  t.setTimeout(1_800_000);
  for (const [name, workload] of Object.entries(workloads)) {
    let etcd = '';
    t.test(`etcd with ${memoryMib} MiB: ${name}`, options, async (t) => {
      etcd = await outcomeOf(t, ['etcd'], memoryMib, workload);
      t.match(etcd, /^(completed|killed)$/, etcd);
    });
    t.test(`kvorum with ${memoryMib} MiB: ${name}`, options, async (t) => {
      const kvorum = await outcomeOf(t, [...COMMAND, 'etcd'], memoryMib, workload);
      if (etcd === 'killed') t.not(kvorum, 'killed', kvorum);
      else t.equal(kvorum, 'completed', kvorum);
    });
  }
}
