/** A WAL on a disk of its own: how it gets there, and which pairs of directories may start. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { FaultKind } from '../../../../include/node.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { generateReplacement } from '../../../../src/node/standing/own-incarnation.ts';
import { openDataDirectory } from '../../../../src/node/start/data-directory.ts';
import { checkWalDirectoryUsable } from '../../../../src/node/start/wal-directory.ts';
import { segmentName } from '../../../../src/node/wal/segment-header.ts';
import { failCall } from '../../../support/failing-fs.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const SEGMENTS = { [segmentName(1, 1)]: 'first', [segmentName(2, 9)]: 'second' };

const open = (path: string, walDir?: string) =>
  openDataDirectory({ path, walDir, clusterId: 1n, nodeId: 0 });
const reopen = async (path: string, walDir?: string) => (await open(path, walDir)).close();
const copy = (from: string, to: string) =>
  fs.cpSync(from, to, { recursive: true, verbatimSymlinks: true });
const remove = (path: string) => fs.rmSync(path, { recursive: true, force: true });

/** Returns the content of all files below a directory, and the targets of its links. */
function contentOf(root: string): Record<string, string> {
  const read = (name: string): [string, string][] => {
    const path = join(root, name);
    const stats = fs.lstatSync(path);
    if (stats.isSymbolicLink()) return [[name, fs.readlinkSync(path)]];
    if (!stats.isDirectory()) return [[name, fs.readFileSync(path, 'utf8')]];
    return [[name, '/'], ...fs.readdirSync(path).flatMap((each) => read(join(name, each)))];
  };
  return Object.fromEntries(fs.readdirSync(root).flatMap(read));
}

async function createMember(path: string, walDir?: string): Promise<void> {
  const directory = await open(path, walDir);
  for (const [name, text] of Object.entries(SEGMENTS)) {
    fs.writeFileSync(join(directory.walPath, name), text);
  }
  directory.confirm();
  await directory.close();
}

async function createSite(t: Test) {
  const root = temporaryDirectory(t);
  const at = (name: string): string => join(root, name);
  await createMember(at('data'), at('fast'));
  return { root, at, data: at('data'), fast: at('fast') };
}

type Site = Awaited<ReturnType<typeof createSite>>;

async function rollBack({ at, data, fast }: Site, path: string): Promise<void> {
  copy(path, at('image'));
  await reopen(data, fast);
  remove(path);
  copy(at('image'), path);
}

/** What happens, the refusal, and the directories to start with, if not `data` and `fast`. */
const REFUSED: [string, (site: Site) => unknown, FaultKind, RegExp, string?, string?][] = [
  [
    'the WAL disk is not mounted',
    ({ fast }) => remove(join(fast, 'kvorum-wal')),
    FaultKind.LogMissing,
    /is missing; mount its disk.* remove the link \S+data\/wal:/,
  ],
  ['the flag names a new place', () => {}, FaultKind.LogMissing, /set --wal-dir/, 'data', 'new'],
  [
    'the data disk is not mounted',
    ({ data }) => remove(join(data, 'wal-pairing')) ?? remove(join(data, 'wal')),
    FaultKind.LogForeign,
    /belongs to another data directory.* remove the file \S+kvorum-wal\/owner$/,
  ],
  [
    "the flag names another member's",
    ({ at }) => createMember(at('other'), at('other-fast')),
    FaultKind.LogForeign,
    /last at \S+other;/,
    'data',
    'other-fast',
  ],
  [
    'only the data directory was copied',
    ({ at, data }) => copy(data, at('copy')),
    FaultKind.LogForeign,
    /is a copy of \S+data, .* copy the WAL directory too/,
    'copy',
  ],
  [
    'the WAL directory was rolled back',
    (site) => rollBack(site, site.fast),
    FaultKind.LogRolledBack,
    /kvorum-wal: this directory is an older copy/,
  ],
  [
    'the data directory was rolled back',
    (site) => rollBack(site, site.data),
    FaultKind.LogRolledBack,
    /data: this directory is an older copy/,
  ],
  [
    'a record is corrupt',
    ({ data }) => fs.writeFileSync(join(data, 'wal-pairing'), 'format 2\n'),
    FaultKind.DirectoryCorrupt,
    /wal-pairing: the file cannot be parsed/,
  ],
  [
    'the flag names a file',
    ({ at }) => fs.writeFileSync(at('file'), ''),
    FaultKind.LogMissing,
    /set --wal-dir/,
    'data',
    'file',
  ],
  [
    // Unlike a lack of permissions, a loop also stops root.
    'the WAL directory cannot be searched',
    ({ fast }) => remove(fast) ?? fs.symlinkSync(fast, fast),
    FaultKind.DirectoryUnusable,
    /WAL directory cannot be used: ELOOP.* chown -R/,
  ],
  [
    "an operator's own link leads nowhere",
    ({ at, data }) => remove(join(data, 'wal')) ?? fs.symlinkSync(at('own'), join(data, 'wal')),
    FaultKind.LogMissing,
    /own: the WAL of \S+data is missing; mount its disk/,
  ],
  ['the flag is inside wal/', () => {}, FaultKind.Configuration, /inside/, 'data', 'data/wal/x'],
];

for (const [name, change, kind, message, dataName = 'data', walName = 'fast'] of REFUSED) {
  t.test(`a start is refused, and changes nothing, if ${name}`, async (t) => {
    const site = await createSite(t);
    await change(site);
    const before = contentOf(site.root);
    const [path, walDir] = [site.at(dataName), site.at(walName)];
    const isLinked = walName === 'fast' && fs.readdirSync(path).includes('wal');
    for (const flag of isLinked ? [walDir, undefined] : [walDir]) {
      t.throws(() => checkWalDirectoryUsable(path, flag), { kind, message });
      await t.rejects(open(path, flag), { kind, message });
    }
    t.strictSame(contentOf(site.root), before);
  });
}

t.test('a WAL stays where it is without the flag, and is found after a move', async (t) => {
  const { at, data, fast } = await createSite(t);
  await reopen(data);
  t.match(fs.realpathSync(join(data, 'wal')), /fast\/kvorum-wal\/log-/);
  fs.renameSync(fast, at('faster'));
  fs.renameSync(data, at('moved'));
  await reopen(at('moved'), at('faster'));
  t.strictSame(contentOf(at('moved/wal')), SEGMENTS);
});

t.test("a start keeps an operator's `wal.moved`", async (t) => {
  const { data } = await createSite(t);
  fs.mkdirSync(join(data, 'wal.moved'));
  await reopen(data);
  t.ok(fs.existsSync(join(data, 'wal.moved')));
});

t.test('a copy of both directories leaves the originals alone', async (t) => {
  const { at, data, fast } = await createSite(t);
  copy(data, at('copy'));
  copy(fast, at('copy-fast'));
  const before = contentOf(fast);
  await reopen(at('copy'), at('copy-fast'));
  t.match(fs.realpathSync(at('copy/wal')), /copy-fast\/kvorum-wal\/log-/);
  t.strictSame(contentOf(fast), before);
});

t.test('a WAL directory that is in use cannot be taken over', async (t) => {
  const { at, data, fast } = await createSite(t);
  const directory = await open(data, fast);
  remove(join(fast, 'kvorum-wal/owner'));
  await t.rejects(open(at('other'), fast), { kind: FaultKind.DirectoryLocked });
  fs.renameSync(fast, at('unmounted'));
  t.throws(directory.checkInPlace, { kind: FaultKind.DirectoryReplaced });
  await directory.close();
});

t.test('after the remedies, a WAL counts as lost, and a directory as new', async (t) => {
  const { at, data, fast } = await createSite(t);
  const old = fs.realpathSync(join(data, 'wal'));
  fs.rmSync(join(data, 'wal'));
  const lost = await open(data, fast);
  t.strictSame([lost.isNew, contentOf(lost.walPath)], [false, {}]);
  await lost.close();
  remove(join(fast, 'kvorum-wal/owner'));
  const fresh = await open(at('fresh'), fast);
  t.strictSame([fresh.isNew, contentOf(fresh.walPath)], [true, {}]);
  await fresh.close();
  t.strictSame(contentOf(old), SEGMENTS);
});

for (const method of ['setAside', 'setLogAside'] as const) {
  t.test(`${method} keeps the old WAL, and the next one is on the same disk`, async (t) => {
    const { data, fast } = await createSite(t);
    const directory = await open(data, fast);
    const aside = directory[method](generateReplacement(createRandom(1)), 0)!;
    await directory.close();
    await reopen(data, fast);
    t.strictSame(contentOf(join(aside, 'wal')), SEGMENTS);
    t.strictSame(contentOf(join(data, 'wal')), {});
    t.match(fs.realpathSync(join(data, 'wal')), /fast\/kvorum-wal\/log-/);
  });
}

for (const kind of ['error', 'kill'] as const) {
  t.test(
    `a move of the WAL survives an ${kind === 'kill' ? 'exit' : kind} at any call`,
    async (t) => {
      const root = temporaryDirectory(t);
      await createMember(join(root, 'original'));
      const identity = fs.readFileSync(join(root, 'original/identity'), 'utf8');
      let number = 0;
      for (let isReached = true; isReached;) {
        number += 1;
        const [data, fast] = [join(root, `data-${number}`), join(root, `fast-${number}`)];
        copy(join(root, 'original'), data);
        isReached = await failCall(number, kind, () => reopen(data, fast));
        // Release 0.10 refuses format 4, and otherwise reads `wal`.
        if (!fs.readFileSync(join(data, 'identity'), 'utf8').startsWith('format 4\n')) {
          t.strictSame(contentOf(join(data, 'wal')), SEGMENTS, `call ${number}`);
        }
        // The flag may be gone at the next start.
        for (const flag of number % 2 === 0 ? [fast] : [undefined, fast]) {
          checkWalDirectoryUsable(data, flag);
          await reopen(data, flag);
          t.strictSame(contentOf(join(data, 'wal')), SEGMENTS, `call ${number}`);
        }
        t.equal(fs.readFileSync(join(data, 'identity'), 'utf8'), identity);
        t.strictSame(fs.readdirSync(data).sort(), ['identity', 'wal', 'wal-pairing']);
        t.match(fs.readdirSync(join(fast, 'kvorum-wal')).sort().join(), /^log-\w+,owner$/);
      }
      t.ok(number > 30, 'the calls were intercepted');
    },
  );
}
