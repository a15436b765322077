/** What happens to keys while somebody looks. */

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { fromBase64, type Pair } from '../ask.ts';
import { showKey, textOf } from '../key-text.ts';
import { Trouble } from '../trouble.tsx';
import { keepWatching, type WatchEvent } from '../watch.ts';
import { showBytes, showNumber } from '../words.ts';

/** Changes that are shown: the last ones. */
const SHOWN_MAX = 100;

/** Characters of a value that are looked at, as base64: 90 bytes. */
const CHARACTERS_MAX = 120;

/** A change in a line. */
type Line = { readonly revision: string; readonly key: Uint8Array; readonly text: string };

type ChangesProps = {
  readonly range: { readonly key: string; readonly range_end: string };
  /** The first revision that is told. */
  readonly from: number;
  readonly onOpen: (key: Uint8Array) => void;
};

export function Changes({ range, from, onOpen }: ChangesProps) {
  const shown = useSignal<readonly Line[]>([]);
  const count = useSignal(0);
  const trouble = useSignal('');
  useEffect(() => {
    const leaving = new AbortController();
    let waiting: Line[] = [];
    // However much happens, the page is drawn once a frame.
    const draw = (): void => {
      count.value += waiting.length;
      shown.value = [...waiting.reverse(), ...shown.value].slice(0, SHOWN_MAX);
      waiting = [];
    };
    const tell = (events: readonly WatchEvent[]): void => {
      if (waiting.length === 0) requestAnimationFrame(draw);
      for (const event of events) waiting.push(lineOf(event));
    };
    const say = (why: string): void => {
      trouble.value = why;
    };
    keepWatching({ ...range, start_revision: String(from) }, tell, leaving.signal, say).catch(
      (cause: Error) => say(cause.message),
    );
    return () => leaving.abort();
  }, []);
  return (
    <>
      <p class="quiet" role="status">
        {count.value === 0 ? 'Nothing has happened yet.' : `${showNumber(count.value)} changes.`}
      </p>
      <Trouble text={trouble.value} />
      <ol class="changes">
        {shown.value.map(({ revision, key, text }) => (
          <li key={`${revision} ${key}`}>
            <span class="quiet">{revision}</span>
            <button type="button" class="name" onClick={() => onOpen(key)}>
              {showKey(key)}
            </button>
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

function lineOf({ type, kv }: WatchEvent): Line {
  const text = type === undefined ? summary(kv) : 'deleted';
  return { revision: kv.mod_revision, key: fromBase64(kv.key), text };
}

/** A value as far as there is room for it. */
function summary({ value = '' }: Pair): string {
  let start = fromBase64(value.slice(0, CHARACTERS_MAX));
  const isCut = value.length > CHARACTERS_MAX;
  // Not in the middle of a letter.
  while (isCut && start.length > 0 && start.at(-1)! >= 0x80) start = start.subarray(0, -1);
  const text = textOf(start);
  if (text === undefined) return showBytes((value.length * 3) / 4);
  return isCut ? `${text}…` : text;
}
