/** Runs the server of `kvorum serve` or `kvorum etcd`, and shows the progress of its start. */

import type { ServerConfig } from '../../../include/server.ts';
import { runInForeground } from '../../server/foreground.ts';
import type { StartObserver } from '../../server/start-observer.ts';
import { ProgressLine, progressBar } from '../terminal/progress-line.ts';
import { isTtyStream, type Terminal } from '../terminal/terminal.ts';

/** Runs a server until a signal stops it. Resolves when it has stopped. */
export function runServer(
  config: ServerConfig,
  terminal: Terminal,
  observer: StartObserver = {},
): Promise<void> {
  const line = new ProgressLine(terminal);
  return runInForeground(config, {
    environment: terminal.environment,
    // On a TTY, SIGHUP means that the terminal was closed, and must still end the process.
    handlesHangup: !isTtyStream(terminal.output),
    onNotice: terminal.writeError,
    onImportProgress: (doneBytes, sizeBytes) => {
      if (line.isTty) line.show(`importing ${progressBar(doneBytes, sizeBytes)}`);
    },
    onImported: (path, revision) => {
      line.show(`Imported ${path} at revision ${revision}; etcd's files are kept`);
      line.end();
    },
    ...observer,
  });
}
