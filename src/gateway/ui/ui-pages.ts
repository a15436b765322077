/**
 * The web UI at `/ui/`: the files built from `src/ui/` and the endpoints that only it uses. For
 * everything else, it calls the JSON gateway at `/ui/v3/…`, where its cookie is accepted.
 */

import type { Callers } from '../calls/callers.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { answerSession } from '../http/cookie.ts';
import { answerText, answerWith, type Exchange } from '../http/exchange.ts';
import type { Page, Pages } from '../http/pages.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { WatchStreams } from '../v3/watch.ts';
import { ClusterPage } from './cluster-page.ts';
import { answerFaults, type FaultSwitch } from './faults-page.ts';
import { LivePage } from './live-page.ts';
import { createLoadPage } from './load-page.ts';
import { addMember, moveLeader, setLevel } from './member-pages.ts';
import { filePages } from './page-files.ts';

/** The data sources of the web UI. */
export type UiSources = {
  readonly node: NodeClient;
  readonly callers: Callers;
  readonly streams: WatchStreams;
  readonly siblings: Siblings;
  /** Fault injection for a development cluster; undefined disables it. */
  readonly faults: FaultSwitch | undefined;
};

/** Web UI sections that have a direct URL, such as `/ui/keys`. */
const NAMES = ['keys', 'raft', 'operate', 'users'] as const;

/** Creates the web UI's endpoints. `close` stops their background polling. */
export function createUiPages({ node, callers, streams, siblings, faults }: UiSources): {
  readonly pages: Pages;
  readonly close: () => void;
} {
  const cluster = new ClusterPage(node);
  const live = new LivePage(node, faults?.view);
  const isSecure = node.clientScheme === 'https';
  const get = (answer: Page['answer']): Page => ({ methods: ['GET'], answer });
  const put = (answer: Page['answer']): Page => ({ methods: ['PUT'], answer });
  const answerLog = (exchange: Exchange): void => {
    if (exchange.method === 'GET') void cluster.answerLog(exchange);
    else void setLevel(node, exchange, () => cluster.findPlaces());
  };
  const pages = new Map<string, Page>([
    ['/', get(sendBrowser)],
    ['/ui', get(sendBrowser)],
    ...NAMES.map((name) => [`/ui/${name}`, get(sendTo(`/ui/#${name}`))] as const),
    ['/ui/lab', get(sendTo('/ui/lab/'))],
    ['/ui/cluster', get((exchange) => void cluster.answerNow(exchange))],
    ['/ui/past', get((exchange) => void cluster.answerPast(exchange))],
    ['/ui/live', get((exchange) => void live.answer(exchange))],
    ['/ui/load', get(createLoadPage(node, callers, streams, siblings))],
    ['/ui/log', { methods: ['GET', 'PUT'], answer: answerLog }],
    ['/ui/leader', put((exchange) => void moveLeader(node, exchange))],
    ['/ui/member', put((exchange) => void addMember(node, exchange))],
    ['/ui/session', put((exchange) => answerSession(exchange, isSecure))],
  ]);
  if (faults !== undefined) {
    pages.set(
      '/ui/faults',
      put((exchange) => void answerFaults(node, faults, exchange)),
    );
  }
  for (const [path, page] of filePages()) pages.set(path, page);
  const close = (): void => {
    cluster.close();
    live.close();
  };
  return { pages, close };
}

/** Redirects browsers to the web UI. Other clients get a 404, as from etcd. */
function sendBrowser(exchange: Exchange): void {
  const isBrowser = exchange.header('accept')?.includes('text/html') === true;
  if (isBrowser) answerWith(exchange, 302, { location: '/ui/' }, '');
  else answerText(exchange, 404, '404 page not found\n');
}

function sendTo(location: string): Page['answer'] {
  return (exchange) => answerWith(exchange, 302, { location }, '');
}
