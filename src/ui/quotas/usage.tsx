/** Usage by prefix, on the Clients page. A scan reads every key, so it starts only on request. */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { UsageView } from '../../../include/dashboard.ts';
import { fromBase64, readStream, toBase64 } from '../api-client.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { FIELD_LABELS } from '../field-labels.ts';
import { showBytes, showCount, showNumber } from '../format.ts';
import { HeadedTable } from '../headed-table.tsx';
import { readKey } from '../key-text.ts';
import { keyLink } from '../keys/links.ts';
import { linkTo } from '../route.ts';
import { nameOf, PrefixName } from './prefix-name.tsx';
import './quotas.css';

export function Usage() {
  const report = useSignal<UsageView | undefined>(undefined);
  const running = useSignal<AbortController | undefined>(undefined);
  const error = useSignal('');
  const form = useRef<HTMLFormElement>(null);
  const stop = (): void => running.value?.abort();
  useEffect(() => stop, []);
  const scan = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    stop();
    const own = new AbortController();
    running.value = own;
    report.value = undefined;
    error.value = '';
    const query = new URLSearchParams([...new FormData(form.current!)] as string[][]);
    query.set('prefix', toBase64(readKey(query.get('prefix')!)));
    const onReport = (view: UsageView): void => {
      report.value = view;
    };
    await readStream(`usage?${query}`, [], onReport, own.signal).catch((cause: Error) => {
      if (!own.signal.aborted) error.value = cause.message;
    });
    if (running.value === own) running.value = undefined;
  };
  const scanBelow = (prefix: string): void => {
    form.current!.querySelector('input')!.value = prefix;
    form.current!.requestSubmit();
  };
  return (
    <section aria-label="Space used">
      <h2>Space used</h2>
      <form ref={form} class="fields" onSubmit={scan}>
        <label class="long">
          Keys under <input name="prefix" placeholder="All keys" />
        </label>
        <label>
          {FIELD_LABELS.depth} <input name="depth" defaultValue="3" required />
        </label>
        <label>
          Sort by
          <select name="sort">
            <option value="bytes">All bytes</option>
            <option value="keys">Keys</option>
            <option value="history">History</option>
          </select>
        </label>
        <button type="submit" class="main">
          Scan
        </button>
        {running.value && (
          <button type="button" onClick={stop}>
            Stop
          </button>
        )}
      </form>
      <ErrorAlert text={error.value} />
      {report.value?.isComplete === false && (
        <p role="status">
          {running.value ? 'Scanning.' : 'Stopped.'} These figures are incomplete.
        </p>
      )}
      {report.value && <Report report={report.value} onOpen={scanBelow} />}
    </section>
  );
}

function Report({ report, onOpen }: { report: UsageView; onOpen: (prefix: string) => void }) {
  const { total, prefixes, omittedCount, largest } = report;
  return (
    <>
      <HeadedTable heads={['Prefix', 'Keys', 'Live', 'History', 'Share of bytes', 'Actions']}>
        {[total, ...prefixes].map(({ prefix, keys, liveBytes, historyBytes }) => (
          <tr key={prefix}>
            <td>
              <PrefixName base64={prefix} />
            </td>
            <td>{showNumber(keys)}</td>
            <td>{showBytes(liveBytes)}</td>
            <td>{showBytes(historyBytes)}</td>
            <td>
              <progress
                aria-label="Share of bytes"
                value={liveBytes + historyBytes}
                max={total.liveBytes + total.historyBytes || 1}
              />
            </td>
            <td>
              <button type="button" onClick={() => onOpen(nameOf(prefix))}>
                Look closer
              </button>{' '}
              <a href={linkTo('quotas', { prefix: nameOf(prefix) })}>Set a quota</a>
            </td>
          </tr>
        ))}
      </HeadedTable>
      <p class="quiet">
        Each prefix includes those below it. A compaction frees the history.
        {omittedCount > 0 && ` Not shown: ${showCount(omittedCount, 'smaller row')}.`}
      </p>
      <HeadedTable heads={['Largest keys', 'Size']}>
        {largest.map(({ key, sizeBytes }) => (
          <tr key={key}>
            <td>
              <a href={keyLink(fromBase64(key))}>
                <PrefixName base64={key} />
              </a>
            </td>
            <td>{showBytes(sizeBytes)}</td>
          </tr>
        ))}
      </HeadedTable>
    </>
  );
}
