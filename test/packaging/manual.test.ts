/** The manual page, `make uninstall` and `make help`. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import { ExitCode } from '../../src/commands/line/errors.ts';
import { loadTable } from '../../src/commands/table/commands.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const root = resolve(import.meta.dirname, '../..');

t.test('the manual page has every exit code', async (t) => {
  const page = readFileSync(join(root, 'packaging/kvorum.1'), 'utf8');
  for (const [name, code] of Object.entries(ExitCode)) t.match(page, `.TP\n${code}\n`, name);
});

t.test('the manual page has every command', async (t) => {
  const page = readFileSync(join(root, 'packaging/kvorum.1'), 'utf8');
  const terms = [...page.matchAll(/^\.TP\n\.BR? (.+)$/gm)].flatMap(([, line]) => line!.split(' '));
  const names = [...(await loadTable())]
    .map(([name]) => name)
    .filter((name) => !name.includes(' '));
  t.strictSame(
    names.filter((name) => !terms.includes(name)),
    [],
  );
});

t.test('make uninstall removes everything except the configuration', async (t) => {
  const directory = temporaryDirectory(t);
  const binary = join(directory, 'program');
  writeFileSync(binary, '#!/bin/sh\necho script\n', { mode: 0o755 });
  const system = join(directory, 'system');
  const make = (target: string): void => {
    const variables = [`BINARY=${binary}`, `DESTDIR=${system}`, 'PREFIX=/usr'];
    execFileSync('make', ['-s', target, ...variables], { cwd: root });
  };
  const files = (): string[] =>
    readdirSync(system, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name).slice(system.length))
      .sort();
  make('install');
  t.ok(files().includes('/usr/bin/kvorum'));
  t.ok(files().includes('/usr/share/man/man1/kvorum.1'));
  make('uninstall');
  t.strictSame(files(), [
    '/etc/kvorum/kvorum.env',
    '/etc/kvorum/nodes.conf',
    '/etc/logrotate.d/kvorum',
  ]);
});

t.test('make help lists every target, and those for a newcomer first', async (t) => {
  const help = execFileSync('make', ['-s', 'help'], { cwd: root, encoding: 'utf8' });
  const [first = ''] = help.split('\n\n');
  t.strictSame(first.match(/(?<=^ {2})make( \S+)?/gm), [
    'make',
    'make run',
    'make test',
    'make lint',
  ]);
  const makefile = readFileSync(join(root, 'Makefile'), 'utf8');
  const lines = [...makefile.matchAll(/^\.PHONY: (.+)$/gm)];
  const targets = lines.flatMap(([, names = '']) => names.split(' '));
  t.ok(targets.length > 10);
  const unlisted = ['all', 'build', 'prepare', 'unlink-global'];
  for (const target of targets.filter((each) => !unlisted.includes(each))) {
    t.match(help, new RegExp(`make ${target}\\b`));
  }
});
