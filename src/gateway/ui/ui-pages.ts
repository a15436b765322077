/**
 * The web UI at `/ui/`: the files built from `src/ui/` and the endpoints that only it uses. For
 * everything else, it calls the JSON gateway at `/ui/v3/…`, where its cookie is accepted.
 */

import type { PingView } from '../../../include/dashboard.ts';
import { NO_NODE } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Exchange, respondText, respondWith } from '../http/exchange.ts';
import type { Page, Pages } from '../monitoring/pages.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { handleClients } from './clients-page.ts';
import { ClusterPage } from './cluster-page.ts';
import { type FaultSwitch, handleFaults } from './faults-page.ts';
import { handleLimits } from './limits-page.ts';
import { LivePage } from './live-page.ts';
import { createLoadPage } from './load-page.ts';
import type { MemberChannels } from './member-channels.ts';
import { addMember, defragment, listChanges, moveLeader, setLevel } from './member-pages.ts';
import { filePages } from './page-files.ts';
import { respondJson } from './respond-json.ts';
import { handleRole } from './role-page.ts';
import { handleSession } from './session-page.ts';
import { handleTimes } from './times-page.ts';
import { handleUsage } from './usage-page.ts';

/** The data sources of the web UI. */
export type UiSources = {
  readonly node: NodeClient;
  readonly channels: MemberChannels;
  readonly streams: WatchStreams;
  readonly siblings: Siblings;
  /** Fault injection for a development cluster; undefined disables it. */
  readonly faults: FaultSwitch | undefined;
  readonly backupFlags: readonly string[] | undefined;
};

/** Web UI sections that have a direct URL, such as `/ui/keys`. */
const NAMES = ['keys', 'services', 'clients', 'quotas', 'raft', 'operate', 'users'] as const;

/** Creates the web UI's endpoints. `close` stops their polling and closes `channels`. */
export function createUiPages(sources: UiSources): {
  readonly pages: Pages;
  readonly close: () => void;
} {
  const { node, channels, streams, siblings, faults, backupFlags } = sources;
  const cluster = new ClusterPage(node, channels, backupFlags);
  const live = new LivePage(node, channels, faults?.view);
  const get = (handle: Page['handle']): Page => ({ methods: ['GET'], handle });
  const put = (handle: Page['handle']): Page => ({ methods: ['PUT'], handle });
  const findAddresses = (): Promise<readonly string[]> => cluster.findAddresses();
  const handleLog = (exchange: Exchange): void => {
    if (exchange.method === 'GET') void cluster.handleLog(exchange);
    else void setLevel(node, channels, exchange, findAddresses);
  };
  const handleMember = (exchange: Exchange): void =>
    void (exchange.method === 'GET' ? listChanges : addMember)(node, exchange);
  const pages = new Map<string, Page>([
    ['/', get(redirectBrowser)],
    ['/ui', get(redirectBrowser)],
    ...NAMES.map((name) => [`/ui/${name}`, get(redirectTo(`/ui/#${name}`))] as const),
    ['/ui/lab', get(redirectTo('/ui/lab/'))],
    ['/ui/cluster', get((exchange) => void cluster.handleStatus(exchange))],
    ['/ui/ping', get((exchange) => void handlePing(node, exchange))],
    ['/ui/past', get((exchange) => void cluster.handleLastHour(exchange))],
    ['/ui/history', get((exchange) => void cluster.handleHistory(exchange))],
    ['/ui/times', get((exchange) => void handleTimes(node, exchange))],
    ['/ui/live', get((exchange) => void live.handle(exchange))],
    ['/ui/load', get(createLoadPage(node, streams, siblings))],
    ['/ui/callers', { methods: ['GET', 'PUT'], handle: (each) => void handleClients(node, each) }],
    ['/ui/log', { methods: ['GET', 'PUT'], handle: handleLog }],
    ['/ui/usage', get((exchange) => void handleUsage(node, exchange))],
    [
      '/ui/limits',
      { methods: ['GET', 'PUT', 'DELETE'], handle: (each) => void handleLimits(node, each) },
    ],
    ['/ui/defragment', put((each) => void defragment(node, channels, each, findAddresses))],
    ['/ui/leader', put((exchange) => void moveLeader(node, exchange))],
    ['/ui/member', { methods: ['GET', 'PUT'], handle: handleMember }],
    ['/ui/role', { methods: ['GET', 'PUT'], handle: (each) => void handleRole(node, each) }],
    ['/ui/session', put((exchange) => void handleSession(node, exchange))],
  ]);
  if (faults !== undefined) {
    pages.set(
      '/ui/faults',
      put((exchange) => void handleFaults(live, faults, exchange)),
    );
  }
  for (const [path, page] of filePages()) pages.set(path, page);
  const close = (): void => {
    cluster.close();
    live.close();
    channels.close();
  };
  return { pages, close };
}

/** How long a ping waits for the node. The web UI waits longer for the gateway. */
const PING_TIMEOUT_MS = 1_000;

/** Responds with whether the node can take writes. Like `/health`, it needs no login. */
function handlePing(node: NodeClient, exchange: Exchange): Promise<void> {
  return respondJson(exchange, async (): Promise<PingView> => {
    const status = await node
      .requestLocal({ type: FrameType.Status }, PING_TIMEOUT_MS)
      .catch(() => undefined);
    return {
      hasLeader: status !== undefined && status.leader !== NO_NODE,
      isReadOnly: status?.isFenced === true || status?.isCopy === true,
    };
  });
}

/** Redirects browsers to the web UI. Other clients get a 404, as from etcd. */
function redirectBrowser(exchange: Exchange): void {
  const isBrowser = exchange.header('accept')?.includes('text/html') === true;
  if (isBrowser) respondWith(exchange, 302, { location: '/ui/' }, '');
  else respondText(exchange, 404, '404 page not found\n');
}

function redirectTo(location: string): Page['handle'] {
  return (exchange) => respondWith(exchange, 302, { location }, '');
}
