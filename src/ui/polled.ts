/** Something that changes, as a page shows it: read now and then while somebody sees the page. */

import { type ReadonlySignal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';

export type Polled<Value> = {
  /** What was read last; undefined before the first answer. */
  readonly value: ReadonlySignal<Value | undefined>;
  /** Why the last look failed; empty when it did not. */
  readonly trouble: ReadonlySignal<string>;
  /** Reads it now. */
  readonly look: () => Promise<void>;
};

/** Reads something each `periodMs`, never twice at a time. */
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
