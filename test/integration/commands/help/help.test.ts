/** The layout and content of `--help`, for every command and at several terminal widths. */

import { execFileSync } from 'node:child_process';
import t from 'tap';
import { loadTable } from '../../../../src/commands/table/commands.ts';
import { runCommand, startCommand } from '../../../support/commands/fake-terminal.ts';

const PROGRAM_COMMANDS = await loadTable();

/** The words of every command. `completion bash` is a command with an argument. */
const COMMANDS = [...PROGRAM_COMMANDS.keys()].filter(
  (name) => !/^(help|completion .*)$/.test(name),
);

async function helpOf(command: string, columns: number): Promise<string> {
  const words = command.split(' ').filter((word) => word !== '');
  const screen = { isTTY: true, rows: 24, columns } as const;
  return (await startCommand([...words, '--help'], {}, screen).ended).out;
}

function examplesOf(help: string): string {
  return /^Examples:\n((?: .*\n)*)/m.exec(help)?.[1] ?? '';
}

t.test('help fits the terminal, and wrapping changes no word', async (t) => {
  const wordsOf = (text: string): string[] => text.replaceAll(' \\\n', ' ').split(/\s+/);
  for (const command of ['', ...COMMANDS]) {
    const wide = await helpOf(command, 120);
    for (const columns of [60, 80]) {
      const help = await helpOf(command, columns);
      const tooLong = help.split('\n').filter((line) => line.length > columns);
      t.strictSame(tooLong, [], `${command} at ${columns} columns`);
      t.strictSame(wordsOf(help), wordsOf(wide), `${command} at ${columns} columns`);
    }
  }
});

t.test('every command shows its flags and an example, which is valid shell syntax', async (t) => {
  let script = '';
  for (const command of COMMANDS) {
    const help = await helpOf(command, 60);
    t.ok(help.startsWith(`kvorum ${command}`), command);
    t.match(examplesOf(help), `kvorum ${command}`, command);
    const shown = new Set(help.match(/(?<=^ {2}(?:-\w, )?--)[\w-]+/gm));
    const missing = Object.keys(PROGRAM_COMMANDS.get(command)!.flags ?? {}).filter(
      (flag) => !shown.has(flag),
    );
    t.strictSame(missing, [], command);
    script += examplesOf(help);
  }
  t.doesNotThrow(() => execFileSync('bash', ['-n'], { input: script }));
});

t.test('the program lists every command once, by topic', async (t) => {
  const help = await helpOf('', 80);
  const listed = help.slice(0, help.indexOf('Examples:')).match(/(?<=^ {2}kvorum )\S+/gm) ?? [];
  t.strictSame(listed.toSorted(), COMMANDS.filter((name) => !name.includes(' ')).sort());
  t.match(help, /^Security:\n {2}kvorum auth /m);
});

t.test('a flag shows the type of its value', async (t) => {
  for (const [command, flag] of [
    ['get', '--limit integer'],
    ['get', '--dial-timeout duration'],
    ['get', '--cacert file'],
    ['lock', '--ttl seconds'],
    ['cert init', '--days integer'],
    ['snapshot save', '--format kvorum|etcd'],
    ['serve', '--quota-bytes size'],
    ['serve', '--election-timeout milliseconds'],
    ['etcd', '--grpc-keepalive-timeout duration'],
  ] as const) {
    t.match(await helpOf(command, 80), `  ${flag}`);
  }
});

t.test('help finds the command behind an alias, flags and arguments', async (t) => {
  for (const [line, command] of [
    ['compact --help', 'compaction'],
    ['--endpoints get lease grant 60 -h', 'lease grant'],
    ['lease help', 'lease'],
    ['-v help put', 'put'],
    ['top --interval never --bogus -h', 'top'],
    ['help member add', 'member add'],
    ['-v etcd --help', 'etcd'],
    ['unknown --help', '<command>'],
  ] as const) {
    t.ok((await runCommand(line.split(' '))).out.startsWith(`kvorum ${command} `), line);
  }
});
