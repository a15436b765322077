/** The page: the list of sessions, and one session with live results. */

const find = (id) => document.getElementById(id);

const randomId = () =>
  [...crypto.getRandomValues(new Uint8Array(16))]
    .map((byte) => byte.toString(16).padStart(2, '0'))
    .join('');

/** This browser's voter id, kept in local storage. */
const voter = localStorage.voter ?? randomId();
localStorage.voter = voter;

/** Milliseconds before a page or a result stream that was unavailable is tried again. */
const RECONNECT_MS = 1_000;

/** Aborted when the address changes, so that a late response cannot draw on the next page. */
let visit = new AbortController();

/** The ID of the poll in the form. A retry sends it again, so that it creates no second poll. */
let draftId = randomId();

/** The number of requests in flight. */
let pendingCount = 0;

addEventListener('hashchange', show);
find('more').addEventListener('click', () => addAnswer().focus());
find('create').addEventListener('submit', create);
find('create').addEventListener('input', () => {
  draftId = randomId();
});
addAnswer();
addAnswer();
show();

function show() {
  visit.abort();
  visit = new AbortController();
  find('state').value = '';
  const id = location.hash.slice(1);
  find('home').hidden = id !== '';
  find('session').hidden = true;
  attempt(async (signal) => {
    while (!signal.aborted) {
      try {
        return await (id === '' ? showSessions(signal) : showSession(id, signal));
      } catch (error) {
        if (!error.isUnavailable || signal.aborted) throw error;
        find('error').textContent = 'The service is unavailable. Trying again…';
        await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
      }
    }
  });
}

async function showSessions(signal) {
  const { sessions } = await request('/sessions', { signal });
  const items = sessions.map(({ id, title, active }) => {
    const link = make('a', { href: `#${id}`, textContent: title });
    if (!active) link.append(' ', make('small', { textContent: 'closed' }));
    const item = make('li');
    item.append(link);
    return item;
  });
  find('sessions').replaceChildren(...items);
}

async function showSession(id, signal) {
  const { info, options, results } = await request(`/sessions/${id}`, { signal });
  const buttons = options.map(({ id: option, text }) => {
    const button = make('button', { type: 'button', className: 'option', value: option });
    button.append(
      make('span', { className: 'bar' }),
      make('span', { textContent: text }),
      make('b'),
    );
    button.addEventListener('click', () => attempt(() => vote(id, option, options).finally(draw)));
    return button;
  });
  const draw = () => {
    if (signal.aborted) return;
    const total = Object.values(results).reduce((sum, votes) => sum + votes, 0);
    for (const button of buttons) {
      const votes = results[button.value];
      button.querySelector('b').textContent = votes;
      button.querySelector('.bar').style.width = `${(100 * votes) / Math.max(total, 1)}%`;
      button.setAttribute('aria-pressed', localStorage[id] === button.value);
      button.disabled = !info.active;
    }
    find('total').textContent = total === 1 ? '1 vote' : `${total} votes`;
    find('close').hidden = !info.active;
    find('closed').hidden = info.active;
  };
  find('title').textContent = info.title;
  find('options').replaceChildren(...buttons);
  find('close').onclick = () => {
    if (!confirm(`Close "${info.title}" for everyone? It cannot be opened again.`)) return;
    attempt(() => post(`/sessions/${id}/close`));
  };
  draw();
  find('session').hidden = false;
  follow(`/sessions/${id}/results/stream`, signal, (change) => {
    Object.assign(results, change.results);
    Object.assign(info, change.info);
    draw();
  });
}

/** Delivers a WebSocket's messages until `signal` is aborted. */
function follow(path, signal, onMessage) {
  if (signal.aborted) return;
  const socket = new WebSocket(location.origin.replace(/^http/, 'ws') + path);
  const close = () => socket.close();
  signal.addEventListener('abort', close);
  socket.onmessage = ({ data }) => {
    find('state').value = '';
    onMessage(JSON.parse(data));
  };
  socket.onclose = () => {
    if (signal.aborted) return;
    find('state').value = 'Reconnecting…';
    signal.removeEventListener('abort', close);
    setTimeout(follow, RECONNECT_MS, path, signal, onMessage);
  };
}

async function vote(id, option, options) {
  try {
    await post(`/sessions/${id}/votes`, { option, voter });
    localStorage[id] = option;
  } catch (error) {
    const earlier = options.find((each) => each.id === error.option);
    if (earlier === undefined) throw error;
    localStorage[id] = earlier.id;
    throw new Error(`You have already voted for "${earlier.text}".`);
  }
}

async function create(event) {
  event.preventDefault();
  // A disabled submit button also stops the Enter key from submitting the form again.
  find('start').disabled = true;
  await attempt(async (signal) => {
    const texts = [...find('answers').children].map(({ value }) => value.trim());
    const options = texts.filter((text) => text !== '');
    const title = new FormData(find('create')).get('title');
    const { session_id } = await post('/sessions', { id: draftId, title, options });
    find('create').reset();
    if (!signal.aborted) location.hash = session_id;
  });
  find('start').disabled = false;
}

function addAnswer() {
  const position = find('answers').children.length + 1;
  const input = make('input', {
    maxLength: 200,
    required: position <= 2,
    ariaLabel: `Answer ${position}`,
  });
  find('answers').append(input);
  return input;
}

/** Runs an action, and displays its error until the next action or page. */
async function attempt(run) {
  const { signal } = visit;
  const showError = (text) => {
    if (!signal.aborted) find('error').textContent = text;
  };
  showError('');
  try {
    await run(signal);
    showError(''); // An earlier action may have failed meanwhile.
  } catch (error) {
    showError(error.message);
  }
}

function post(path, body) {
  return request(path, { method: 'POST', body: JSON.stringify(body) });
}

async function request(path, options) {
  countPending(1);
  const response = await fetch(path, options).catch(() => undefined);
  countPending(-1);
  if (response === undefined || response.status >= 500) {
    const error = new Error('The service is unavailable. Try again in a moment.');
    throw Object.assign(error, { isUnavailable: true });
  }
  if (response.status === 404) throw new Error('This vote does not exist.');
  const json = await response.json();
  if (!response.ok) throw Object.assign(new Error(json.error), { option: json.option });
  return json;
}

function countPending(change) {
  pendingCount += change;
  find('waiting').hidden = pendingCount === 0;
}

function make(tag, properties = {}) {
  return Object.assign(document.createElement(tag), properties);
}
