/** What `make release` adds to the files of dist.test.ts, the workflows, and the start of CI. */

import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import t from 'tap';
import manifest from '../../package.json' with { type: 'json' };
import { listenOnLoopback } from '../support/free-ports.ts';
import { findProgram, needs } from '../support/requirements.ts';
import { ROOT } from '../support/runner/suites.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

type Result = { readonly isOk: boolean; readonly output: string };

const { version } = manifest;
const home = temporaryDirectory(t);
t.setTimeout(600_000);

function run(file: string, args: readonly string[], variables = {}, cwd = ROOT): Promise<Result> {
  return new Promise((resolve) => {
    execFile(file, args, { cwd, env: { ...process.env, ...variables } }, (error, stdout, stderr) =>
      resolve({ isOk: error === null, output: stdout + stderr }),
    );
  });
}

t.test('make check-runtime passes only if the pin is the newest of its line', async (t) => {
  const pinned = manifest.devDependencies.node;
  const major = Number.parseInt(pinned, 10);
  let listed: readonly string[] = [];
  const registry = createServer((_, response) => {
    const versions = Object.fromEntries(listed.map((each) => [each, { version: each }]));
    response.end(JSON.stringify({ name: 'node', 'dist-tags': { latest: listed[0] }, versions }));
  });
  const variables = {
    npm_config_registry: `http://127.0.0.1:${await listenOnLoopback(t, registry)}`,
    npm_config_cache: join(home, 'cache'),
    npm_config_update_notifier: 'false',
  };
  const check = (...versions: readonly string[]): Promise<Result> => {
    listed = versions;
    return run('make', ['-s', 'check-runtime'], variables);
  };
  const others = [`${major + 1}.0.0`, `${major}.200.0-rc.1`];
  t.match(await check(...others, pinned), { isOk: true });
  const newer = `${major}.100.0`;
  t.match(await check(...others, newer, pinned), { isOk: false, output: `is behind ${newer}:` });
  t.match(await check(...others), { isOk: false, output: 'the registry lacks' });
});

t.test('make release adds the images, the chart, notes and checksums', needs('helm'), async (t) => {
  const [dist, image, changelog] = [join(home, 'dist'), join(home, 'image'), join(home, 'log.md')];
  const built = [`kvorum-${version}.tgz`, `kvorum-client-${version}.tgz`];
  const layouts = ['image/index.json', 'image-kubeadm/index.json'];
  for (const path of [...built.map((name) => `dist/${name}`), ...layouts]) {
    fs.mkdirSync(join(home, path, '..'), { recursive: true });
    fs.writeFileSync(join(home, path), path);
  }
  const release = (TAG: string, date: string): Promise<Result> => {
    fs.writeFileSync(changelog, `## ${version}, ${date}\n\n### New\n\n## 0.0.1, 2000-01-01\nOld\n`);
    const done = ['check-runtime', 'dist', 'image', 'tarballs'].map((name) => `--old-file=${name}`);
    const paths = [`DIST_DIR=${dist}`, `IMAGE_DIR=${image}`, `CHANGELOG=${changelog}`];
    return run('make', ['-s', 'release', ...done, ...paths], { TAG });
  };
  t.match(await release('v0.0.1', '2000-01-02'), { isOk: false, output: 'does not match' });
  t.match(await release(`v${version}`, 'not yet'), { isOk: false, output: 'does not date' });
  t.match(await release(`v${version}`, '2000-01-02'), { isOk: true });

  t.equal(fs.readFileSync(join(dist, 'NOTES.md'), 'utf8'), '### New\n');
  const added = ['chart.tgz', 'image.tar', 'image-kubeadm.tar'].map(
    (name) => `kvorum-${version}-${name}`,
  );
  const { output } = await run('sha256sum', ['--check', 'SHA256SUMS'], {}, dist);
  t.strictSame(output.match(/^\S+(?=: OK$)/gm)?.sort(), [...built, ...added].sort());
  const chart = await run('helm', ['show', 'chart', added[0]!], {}, dist);
  t.match(chart.output, `appVersion: ${version}\n`);
  const index = await run('tar', ['-xOf', added[2]!, './index.json'], {}, dist);
  t.equal(index.output, layouts[1]);
});

t.test("the tests' container may create groups with a memory limit", async (t) => {
  const path = join(ROOT, '.github/workflows/all-tests.yml');
  t.match(fs.readFileSync(path, 'utf8'), /^ +options: --privileged .*--cgroupns=host/m);
});

t.test('actionlint accepts the workflows', needs('actionlint'), async (t) => {
  const workflows = fs.globSync('.github/workflows/*', { cwd: ROOT });
  t.strictSame(await run('actionlint', workflows), { isOk: true, output: '' });
});

t.test('.ci/run stops at once, and names the tools that it cannot install', async (t) => {
  const PATH = temporaryDirectory(t);
  for (const name of ['bash', 'dirname', 'grep', 'id', 'mktemp', 'rm', 'xargs']) {
    fs.symlinkSync(findProgram(name)!, join(PATH, name));
  }
  const { isOk, output } = await run(join(ROOT, '.ci/run'), [], { PATH });
  t.notOk(isOk);
  t.match(output, /needs make.*needs root and apt-get.* etcd-server .*needs micromamba.* kubelet/s);
  t.match(output, /^0 passed, 1 failed, 0 skipped$/m);
});
