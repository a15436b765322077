/** Builds and runs lock-holder/main.go against a site. */

import { join } from 'node:path';
import type { Test } from 'tap';
import { buildGo } from '../build-go.ts';
import { Child } from '../child.ts';
import type { Site } from './site.ts';

export async function startLockHolder(t: Pick<Test, 'teardown'>, site: Site, login = ['', '']) {
  const program = join(site.directory, 'lock-holder');
  await buildGo(join(import.meta.dirname, 'lock-holder'), program);
  const files = Object.values(site.files('app'));
  const child = new Child([program, site.urls('etcd').join(), ...files, ...login]).endWith(t);
  const find = (pattern: RegExp): string[] =>
    [...child.output.matchAll(pattern)].map(([, found]) => found!);
  const holder = {
    child,
    /** The acknowledged writes and the events, each as `key@revision`. */
    writes: () => find(/^write (\S+) /gm),
    events: () => find(/^event (\S+)\n/gm),
    writeTimesMs: () => find(/^write \S+ (\d+)\n/gm).map(Number),
    /** Waits for further writes, and for their events. */
    progress: async (): Promise<void> => {
      const count = holder.writes().length + 20;
      const last = await child.until(() => holder.writes()[count]);
      await child.printed(`event ${last}\n`);
    },
  };
  await holder.progress();
  return holder;
}
