/**
 * The HTTP API:
 *
 *   POST /sessions                      {title, options, description?}
 *   GET  /sessions, /sessions/ID
 *   POST /sessions/ID/votes             {option, voter}: the option's number; one vote per voter
 *   POST /sessions/ID/close
 *   GET  /sessions/ID/results
 *   GET  /sessions/ID/results/stream    live counts as server-sent events
 *
 * A failed request returns {error}.
 */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Refusal } from './sessions.js';
import { sendResults } from './stream.js';

const BODY_BYTES_MAX = 64 * 1024;
const OPTIONS_MAX = 50;
const TEXT_MAX = 200;
const VOTER_MAX = 100;
/** Maximum concurrent result streams. Each uses one watch. */
const STREAMS_MAX = 1_000;

const FILES = new Map([
  ['/', ['index.html', 'text/html; charset=utf-8']],
  ['/page.js', ['page.js', 'text/javascript; charset=utf-8']],
  ['/page.css', ['page.css', 'text/css; charset=utf-8']],
]);

/** Creates the HTTP server's request listener. */
export function createApplication(sessions) {
  let streamCount = 0;

  const routes = [
    ['GET', /^\/sessions$/, async () => ({ sessions: await sessions.list() })],
    [
      'POST',
      /^\/sessions$/,
      async (_, request) => {
        const { id, info, options } = await sessions.create(checkSession(await readJson(request)));
        const { active, created_at, description, title } = info;
        return { info: { active, created_at, description, title }, options, session_id: id };
      },
      201,
    ],
    ['GET', /^\/sessions\/([^/]+)$/, (id) => sessions.read(id)],
    ['GET', /^\/sessions\/([^/]+)\/results$/, async (id) => (await sessions.read(id)).results],
    ['POST', /^\/sessions\/([^/]+)\/close$/, async (id) => ({ info: await sessions.close(id) })],
    [
      'POST',
      /^\/sessions\/([^/]+)\/votes$/,
      async (id, request) => {
        const { option, voter } = checkVote(await readJson(request));
        return sessions.vote(id, option, voter);
      },
    ],
  ];

  async function answer(request, response) {
    const { pathname } = new URL(request.url, 'http://localhost');
    const file = request.method === 'GET' && FILES.get(pathname);
    if (file) return sendFile(response, ...file);
    const [, followed] = /^\/sessions\/([^/]+)\/results\/stream$/.exec(pathname) ?? [];
    if (followed !== undefined) return follow(decode(followed), request, response);
    const here = routes.filter(([, pattern]) => pattern.test(pathname));
    if (here.length === 0) throw new Refusal(404, `there is no ${pathname}`);
    const route = here.find(([method]) => method === request.method);
    if (route === undefined) throw new Refusal(405, `${request.method} is not for ${pathname}`);
    const [, pattern, run, status = 200] = route;
    const [, id = ''] = pattern.exec(pathname);
    sendJson(response, status, await run(decode(id), request));
  }

  async function follow(id, request, response) {
    if (streamCount >= STREAMS_MAX) throw new Refusal(503, 'too many follow results: ask again');
    const ended = new AbortController();
    response.on('close', () => ended.abort());
    streamCount += 1;
    try {
      const last = Number(request.headers['last-event-id']);
      await sendResults(sessions, id, last, response, ended.signal);
    } finally {
      streamCount -= 1;
    }
  }

  return (request, response) => {
    answer(request, response).catch((error) => {
      if (response.headersSent) return response.destroy();
      const status = error instanceof Refusal ? error.status : 503;
      sendJson(response, status, { error: error.message });
    });
  };
}

/** Validates the body of a request to create a session. */
function checkSession({ title, description = '', options }) {
  const isText = (text) => typeof text === 'string' && text.length <= TEXT_MAX;
  if (!isText(title) || title.trim() === '') {
    throw new Refusal(400, `"title" has to be a text of 1 to ${TEXT_MAX} characters`);
  }
  if (!isText(description)) {
    throw new Refusal(400, `"description" has to be a text of up to ${TEXT_MAX} characters`);
  }
  const isList = Array.isArray(options) && options.length >= 2 && options.length <= OPTIONS_MAX;
  if (!isList || !options.every((text) => isText(text) && text.trim() !== '')) {
    throw new Refusal(400, `"options" has to be a list of 2 to ${OPTIONS_MAX} texts`);
  }
  return { title, description, options };
}

/** Validates the body of a vote. */
function checkVote({ option, voter }) {
  if (!/^[1-9]\d?$/.test(option)) throw new Refusal(400, '"option" has to be the number of one');
  if (typeof voter !== 'string' || voter === '' || voter.length > VOTER_MAX) {
    throw new Refusal(400, `"voter" has to be a name of 1 to ${VOTER_MAX} characters`);
  }
  return { option: String(option), voter };
}

async function readJson(request) {
  const chunks = [];
  let sizeBytes = 0;
  for await (const chunk of request) {
    sizeBytes += chunk.length;
    if (sizeBytes > BODY_BYTES_MAX) throw new Refusal(413, `more than ${BODY_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  try {
    return Object(JSON.parse(Buffer.concat(chunks)));
  } catch (error) {
    throw new Refusal(400, `the body has to be JSON: ${error.message}`);
  }
}

function decode(id) {
  try {
    return decodeURIComponent(id);
  } catch {
    throw new Refusal(400, `"${id}" is no name of a session`);
  }
}

function sendJson(response, status, body) {
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}

async function sendFile(response, name, type) {
  const content = await readFile(join(import.meta.dirname, 'public', name));
  response.writeHead(200, {
    'Content-Type': type,
    'Content-Security-Policy': "default-src 'self'",
  });
  response.end(content);
}
