/** The load, connections, watches, slow requests and blocks of all members' clients. */

import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import {
  type ClientName,
  type ClientsReport,
  LOAD_WINDOW_SECONDS,
} from '../../../include/clients.ts';
import { type Columns, clientTables, LOAD_LISTS } from '../../model/client-tables.ts';
import { ActionButton } from '../action-controls.tsx';
import { fromBase64, getJson, toBase64 } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { FIELD_LABELS } from '../field-labels.ts';
import { showBytes, showNumber, truncate } from '../format.ts';
import { HeadedTable } from '../headed-table.tsx';
import { readKey, showKey, showName } from '../key-text.ts';
import { nodeName, readClusterView } from '../member-names.ts';
import { navigate, route } from '../navigation.ts';
import { usePolled } from '../polled.ts';
import { linkTo } from '../route.ts';
import { BlockForm } from './block-form.tsx';
import { control, describeMissing, type Target } from './control.ts';

const POLL_MS = 2_000;

/** How often the members' names are read. */
const NAMES_POLL_MS = 60_000;

/** Maximum characters shown of a key. */
const KEY_LENGTH_MAX = 80;

const TABLES = clientTables<string>({
  key: (key) => truncate(showKey(fromBase64(key)), KEY_LENGTH_MAX),
  name: showName,
  member: nodeName,
  bytes: showBytes,
});

function readReport(signal: AbortSignal): Promise<ClientsReport<string>> {
  const query = new URLSearchParams(route.value.query);
  query.set('prefix', toBase64(readKey(query.get('prefix') ?? '')));
  return getJson(`callers?${query}`, signal);
}

export function Activity() {
  usePolled(NAMES_POLL_MS, readClusterView);
  const polled = usePolled(POLL_MS, readReport, { inputs: [route.value] });
  const report = polled.value.value;
  const error = polled.errorMessage.value;
  return (
    <>
      <p class="quiet">All members, estimated over the last {LOAD_WINDOW_SECONDS} seconds.</p>
      <Filter />
      <ErrorAlert text={error || describeMissing(report?.missing ?? [])} />
      {report !== undefined && <Lists report={report} />}
    </>
  );
}

function Filter() {
  const { query } = route.value;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = [...new FormData(event.target as HTMLFormElement)];
    navigate(
      linkTo(
        'clients',
        Object.fromEntries(fields.map(([name, value]) => [name, String(value) || undefined])),
      ),
    );
  };
  const field = (name: string, initial = '') => ({
    name,
    defaultValue: query.get(name) ?? initial,
  });
  return (
    <form key={String(query)} class="filter" onSubmit={submit}>
      <label>
        Key prefix <input {...field('prefix')} />
      </label>
      <label>
        User name <input {...field('user')} />
      </label>
      <label>
        IP address <input {...field('address')} />
      </label>
      <label>
        {FIELD_LABELS.depth} <input class="short" {...field('depth', '2')} />
      </label>
      <label>
        {FIELD_LABELS.limit} <input class="short" {...field('limit', '10')} />
      </label>
      <button type="submit">Filter</button>
    </form>
  );
}

function targetOf({ user, address }: ClientName): Target {
  return user === '' ? { by: 'address', name: address } : { by: 'user', name: user };
}

function Lists({ report }: { report: ClientsReport<string> }) {
  const picked = useSignal<Target | undefined>(undefined);
  const disconnect = (target: Target) => (
    <ConfirmButton
      label="Disconnect"
      effect="Most clients reconnect at once."
      onConfirm={() => control('disconnect', target)}
    />
  );
  const stop = (row: ClientName) => {
    const target = targetOf(row);
    const pick = (): void => {
      picked.value = { ...target };
    };
    return target.name === '' ? null : (
      <>
        {disconnect(target)}{' '}
        <button type="button" class="danger" onClick={pick}>
          Block…
        </button>
      </>
    );
  };
  const unblock = (row: ClientName) => (
    <ActionButton onPress={() => control('unblock', targetOf(row))}>Unblock</ActionButton>
  );
  return (
    <>
      {LOAD_LISTS.map(([list, title]) => (
        <List
          key={list}
          title={title}
          columns={TABLES[list]}
          rows={report[list]}
          actions={list === 'users' || list === 'addresses' ? stop : undefined}
        />
      ))}
      <List title="Blocks" columns={TABLES.blocks} rows={report.blocks} actions={unblock} />
      <BlockForm picked={picked.value} />
      <List
        title={`Connections (${showNumber(report.connectionCount)})`}
        columns={TABLES.connections}
        rows={report.connections}
        actions={({ connection }) => disconnect({ by: 'connection', name: connection })}
      />
      <List
        title={`Watches (${showNumber(report.watchCount)})`}
        columns={TABLES.watches}
        rows={report.watches}
      />
      <List title="Slow requests" columns={TABLES.slowRequests} rows={report.slowRequests} />
    </>
  );
}

type ListProps<Row> = {
  readonly title: string;
  readonly columns: Columns<Row>;
  readonly rows: readonly Row[];
  readonly actions?: ((row: Row) => ComponentChildren) | undefined;
};

function List<Row extends ClientName & { connection?: string }>({
  title,
  columns,
  rows,
  actions,
}: ListProps<Row>) {
  // Rows change places, and an open confirmation must stay with its client.
  const keyOf = ({ connection, address, user }: Row): string => connection ?? `${address} ${user}`;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {rows.length === 0 ? (
        <p class="quiet">None.</p>
      ) : (
        <HeadedTable heads={[...Object.keys(columns), ...(actions ? ['actions'] : [])]}>
          {rows.map((row, slot) => (
            <tr key={actions ? keyOf(row) : slot}>
              {Object.entries(columns).map(([head, cell]) => (
                <td key={head}>{cell(row)}</td>
              ))}
              {actions && <td>{actions(row)}</td>}
            </tr>
          ))}
        </HeadedTable>
      )}
    </section>
  );
}
