/** The services page: all registered services, or the instances of one, with their health. */

import { shellLine } from '../../base/shell-word.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { showCount, showNumber, truncate } from '../format.ts';
import { HeadedTable } from '../headed-table.tsx';
import { readKey, showKey, textOf } from '../key-text.ts';
import { keyLink } from '../keys/links.ts';
import type { Lease } from '../lease-list.ts';
import { navigate, route } from '../navigation.ts';
import { firstOnPage, Pager } from '../pager.tsx';
import { usePolled } from '../polled.ts';
import { linkTo } from '../route.ts';
import { SearchForm } from '../search-form.tsx';
import {
  healthOf,
  INSTANCES_MAX,
  type Instance,
  type InstanceHealth,
  readInstanceLeases,
  readInstances,
  SERVICES_PREFIX,
} from './registry.ts';

const POLL_MS = 3_000;

/** Rows per page, and characters of tags or metadata per row. */
const PAGE = 50;
const TEXT_LENGTH_MAX = 200;

const LEVELS: Readonly<Record<InstanceHealth, string>> = {
  healthy: 'well',
  expiring: 'bad',
  'no lease': 'warning',
  'not checked': 'quiet',
};

/** A table row: a service with its instances, or one instance. */
type Row = readonly [Instance, ...Instance[]];
type Leases = ReadonlyMap<string, Lease>;

export function Services() {
  const { query } = route.value;
  const name = showKey(readKey(query.get('name') ?? ''));
  const search = query.get('search') ?? '';
  const onSearch = (text: string): void =>
    navigate(linkTo('services', { name: name || undefined, search: text || undefined }));
  return (
    <main>
      <h1>
        {name === '' ? 'Services' : <a href="#services">Services</a>}
        {name !== '' && ` / ${name}`}
      </h1>
      <SearchForm label="Search names, addresses and tags" value={search} onSearch={onSearch} />
      <Registry key={JSON.stringify([name, search])} name={name} search={search} />
    </main>
  );
}

/** Reads a page of rows, and the leases of its instances. @param name empty for all services */
async function readPage(name: string, search: string, first: number, signal: AbortSignal) {
  const prefix = name === '' ? undefined : readKey(`${SERVICES_PREFIX}${name}/`);
  const { instances, hasMore } = await readInstances(signal, prefix);
  const groups = new Map<string, [Instance, ...Instance[]]>();
  for (const instance of instances) {
    if (name !== '' && instance.service !== name) continue;
    const group = name === '' ? instance.service : instance.address;
    if (groups.has(group)) groups.get(group)!.push(instance);
    else groups.set(group, [instance]);
  }
  const isMatch = ({ service, address, tags }: Instance): boolean =>
    [service, address, ...tags].some((text) => text.toLowerCase().includes(search.toLowerCase()));
  const all = [...groups.values()].filter((row) => row.some(isMatch));
  const rows = all.slice(first, first + PAGE);
  return {
    first,
    rows,
    count: all.length,
    hasMore,
    leases: await readInstanceLeases(rows.flat(), signal),
  };
}

function Registry({ name, search }: { name: string; search: string }) {
  const first = firstOnPage(PAGE);
  const page = usePolled(POLL_MS, (signal) => readPage(name, search, first, signal), {
    inputs: [first],
  });
  const alert = <ErrorAlert text={page.errorMessage.value} />;
  if (page.value.value === undefined) return alert;
  const { rows, count, hasMore, leases } = page.value.value;
  const Table = name === '' ? ServiceTable : InstanceTable;
  return (
    <>
      {alert}
      <p class="quiet">
        {showCount(count, name === '' ? 'service' : 'instance')}.{' '}
        {hasMore && `Only the first ${showNumber(INSTANCES_MAX)} instances were read.`}
      </p>
      {count > 0 && <Table rows={rows} leases={leases} />}
      <Pager size={PAGE} count={count} first={page.value.value.first} />
      <p class="quiet">
        {count === 0 ? (
          <>
            To register one, run <code>{registerCommand(name)}</code>.
          </>
        ) : (
          'An instance is healthy while it renews its lease. It is removed when its health ' +
          'checks fail or its lease expires. One without a lease stays until it is deleted.'
        )}
      </p>
    </>
  );
}

/** @param name in the notation of keys; empty for an example */
function registerCommand(name: string): string {
  const service = textOf(readKey(name)) || 'web';
  return shellLine(['kvorum', 'service', 'register', service, '--port', '8080']);
}

function ServiceTable({ rows, leases }: { rows: readonly Row[]; leases: Leases }) {
  return (
    <HeadedTable heads={['Service', 'Health', 'Instances', 'Tags']}>
      {rows.map((instances) => {
        const [{ service }] = instances;
        const healths = instances.map((instance) => healthOf(instance, leases));
        return (
          <tr key={service}>
            <th scope="row">
              <a href={linkTo('services', { name: service })}>
                {truncate(service, TEXT_LENGTH_MAX)}
              </a>
            </th>
            <td>
              {[...new Set(healths)].sort().map((health) => (
                <span key={health} class={`health count ${LEVELS[health]}`}>
                  {healths.filter((each) => each === health).length} {health}
                </span>
              ))}
            </td>
            <td>{showNumber(instances.length)}</td>
            <td>{showList([...new Set(instances.flatMap(({ tags }) => tags))])}</td>
          </tr>
        );
      })}
    </HeadedTable>
  );
}

function InstanceTable({ rows, leases }: { rows: readonly Row[]; leases: Leases }) {
  return (
    <HeadedTable heads={['Address', 'Health', 'Lease', 'Tags', 'Metadata']}>
      {rows.map(([instance]) => {
        const { key, address, tags, metadata, leaseId = '' } = instance;
        const health = healthOf(instance, leases);
        const { TTL = '0', grantedTTL } = leases.get(leaseId) ?? {};
        return (
          <tr key={address}>
            <th scope="row">
              <a href={keyLink(key)}>{truncate(address, TEXT_LENGTH_MAX)}</a>
            </th>
            <td class={`health ${LEVELS[health]}`}>{health}</td>
            <td>{grantedTTL === undefined ? '–' : `${TTL} of ${grantedTTL} s left`}</td>
            <td>{showList(tags)}</td>
            <td>{showList(metadata)}</td>
          </tr>
        );
      })}
    </HeadedTable>
  );
}

function showList(texts: readonly string[]): string {
  return truncate(texts.join(', '), TEXT_LENGTH_MAX) || '–';
}
