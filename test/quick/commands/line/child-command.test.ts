/** Running a user's command. */

import { PassThrough } from 'node:stream';
import t from 'tap';
import { runChild } from '../../../../src/commands/line/child-command.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';

t.test('a command that cannot be spawned leaves no signal listener behind', async (t) => {
  const [input, output] = [new PassThrough(), new PassThrough()];
  const terminal = createTerminal({ input, output, errorOutput: output }, {});
  const before = process.listenerCount('SIGUSR2');
  const { signal } = new AbortController();
  await t.rejects(
    runChild({
      words: ['a\0b'],
      terminal,
      environment: {},
      input: 'ignore',
      stop: { requested: signal, urgent: signal },
      passedOn: ['SIGUSR2'],
    }),
  );
  t.equal(process.listenerCount('SIGUSR2'), before);
});
