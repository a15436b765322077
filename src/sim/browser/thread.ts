/** The web worker that runs the simulator for the page at `/ui/lab/`. */

import './maps.ts';
import type { LabGreeting, LabReply, LabRequest } from '../../../include/laboratory.ts';
import { Laboratory } from '../lab/laboratory.ts';
import { LESSONS } from '../lab/lessons.ts';
import { reportUncaught } from './event-loop.ts';

/** The parts of the worker's global scope that this file uses. */
declare const self: {
  onmessage: (event: { readonly data: LabRequest }) => void;
  onunhandledrejection: (event: { readonly reason: unknown; preventDefault(): void }) => void;
  postMessage(message: LabGreeting | LabReply): void;
};

self.onunhandledrejection = (event) => {
  event.preventDefault();
  reportUncaught('unhandledRejection', event.reason);
};

const laboratory = new Laboratory();
let before: Promise<void> = Promise.resolve();
/** The latest `open` request. It supersedes any earlier one that is queued or still running. */
let wanted: LabRequest | undefined;
self.onmessage = ({ data }) => {
  if (data.kind === 'open') {
    wanted = data;
    laboratory.interrupt();
  }
  const sendReply = (reply: LabReply): void => self.postMessage(reply);
  before = before
    .then(() => {
      const isStale = data.kind === 'open' && data !== wanted;
      return isStale
        ? sendReply({ moments: [], isDone: true })
        : laboratory.handle(data, sendReply);
    })
    .catch((cause: Error) => sendReply({ moments: [], isDone: true, trouble: cause.message }));
};
self.postMessage({ scenes: LESSONS });
