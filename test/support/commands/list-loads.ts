/** Preloaded by loads.test.ts: prints, at the end of the process, what its main thread loaded. */

import { registerHooks } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const urls: string[] = [];
registerHooks({
  load: (url, context, next) => {
    urls.push(url);
    return next(url, context);
  },
});
if (isMainThread)
  process.on('exit', () => process.stderr.write(`loaded ${JSON.stringify(urls)}\n`));
