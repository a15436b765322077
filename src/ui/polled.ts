/** A value that is polled while the page is visible. */

import { type ReadonlySignal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';

export type Polled<Value> = {
  /** The last value read; undefined before the first response. */
  readonly value: ReadonlySignal<Value | undefined>;
  /** The last poll's error; empty if it succeeded. */
  readonly trouble: ReadonlySignal<string>;
  /** Polls immediately. */
  readonly look: () => Promise<void>;
};

/** Polls `read`, waiting `periodMs` after each poll, so that scheduled polls never overlap. */
export function usePolled<Value>(periodMs: number, read: () => Promise<Value>): Polled<Value> {
  const value = useSignal<Value | undefined>(undefined);
  const trouble = useSignal('');
  const look = useRef(async () => {
    try {
      value.value = await read();
      trouble.value = '';
    } catch (cause) {
      trouble.value = (cause as Error).message;
    }
  }).current;
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>;
    let isShown = true;
    const turn = async () => {
      if (!document.hidden) await look();
      if (isShown) timer = setTimeout(turn, periodMs);
    };
    void turn();
    return () => {
      isShown = false;
      clearTimeout(timer);
    };
  }, []);
  return { value, trouble, look };
}
