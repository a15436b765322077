/** A value that is polled while the page is visible. */

import { type ReadonlySignal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';

export type Polled<Value> = {
  /** The last value read; undefined before the first response. */
  readonly value: ReadonlySignal<Value | undefined>;
  /** The last poll's error; empty if it succeeded. */
  readonly errorMessage: ReadonlySignal<string>;
  /** Polls immediately. */
  readonly refresh: () => Promise<void>;
};

/** Polls `read`, waiting `periodMs` after each poll, so that scheduled polls never overlap. */
export function usePolled<Value>(periodMs: number, read: () => Promise<Value>): Polled<Value> {
  const value = useSignal<Value | undefined>(undefined);
  const errorMessage = useSignal('');
  const refresh = useRef(async () => {
    try {
      value.value = await read();
      errorMessage.value = '';
    } catch (cause) {
      errorMessage.value = (cause as Error).message;
    }
  }).current;
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>;
    let isShown = true;
    const poll = async () => {
      if (!document.hidden) await refresh();
      if (isShown) timer = setTimeout(poll, periodMs);
    };
    void poll();
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, []);
  return { value, errorMessage, refresh };
}
