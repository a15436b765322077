/** Unpacks the source of an earlier release from the repository's history, ready to run. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { RELEASES, type ReleaseName, releasesSince } from '../released/releases.ts';
import { needsAll, type SkipOptions } from '../requirements.ts';
import { bundleProgram } from '../runner/bundle.ts';

/** The root of the repository. */
export const ROOT = resolve(import.meta.dirname, '../../..');

/** Former dependencies. 0.1 uses the first only on a terminal, and 0.3 the second only for S3. */
const STUBS = { 'pino-pretty': 'export default () => {};', minio: 'export class Client {}' };

/** An unpacked release. */
export type Unpacked = {
  readonly directory: string;
  /** Its src/main.ts as a bundle, which starts several times as fast as the source. */
  readonly program: string;
  /** Its src/kvorum.ts. */
  readonly library: string;
  /** Its fake-terminal.ts, which runs its commands in this process. */
  readonly terminal: string;
};

/** Skips a test in a shallow clone, in an archive of the source, or without git. */
export function needsHistory(): SkipOptions {
  const hasCommits = Object.values(RELEASES).every(
    ({ commit }) => spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status === 0,
  );
  return needsAll({ 'git and the full history': hasCommits });
}

/** Unpacks a release into a directory that is removed when the process exits. */
export async function unpackRelease(name: ReleaseName): Promise<Unpacked> {
  const home = mkdtempSync(join(tmpdir(), `kvorum-${name}-`));
  process.once('exit', () => rmSync(home, { recursive: true, force: true }));
  const directory = join(home, 'release');
  for (const [dependency, code] of Object.entries(STUBS)) {
    const stub = join(directory, 'node_modules', dependency);
    mkdirSync(stub, { recursive: true });
    writeFileSync(join(stub, 'index.js'), code);
  }
  // Every other package, and the built web UI, is today's.
  symlinkSync(join(ROOT, 'node_modules'), join(home, 'node_modules'));
  symlinkSync(join(ROOT, 'build'), join(directory, 'build'));

  const support = releasesSince('0.7').slice(1).includes(name) ? 'test/support' : 'test';
  const terminal = `${support}/commands/fake-terminal.ts`;
  const paths = ['src', 'include', 'proto', 'package.json', terminal];
  if (releasesSince('0.5').includes(name)) paths.push(`${support}/wait.ts`);
  const options = { cwd: ROOT, maxBuffer: 64 * 1024 * 1024 };
  const input = execFileSync('git', ['archive', RELEASES[name].commit, ...paths], options);
  execFileSync('tar', ['-x', '-C', directory], { input });
  return {
    directory,
    program: await bundleProgram(join(directory, 'bundle'), directory),
    library: join(directory, 'src/kvorum.ts'),
    terminal: join(directory, terminal),
  };
}
