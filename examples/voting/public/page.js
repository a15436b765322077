/** The page: the list of sessions, and one session with live results. */

const find = (id) => document.getElementById(id);

/** This browser's voter id, kept in local storage. */
const voter = localStorage.voter ?? crypto.randomUUID?.() ?? String(Math.random()).slice(2);
localStorage.voter = voter;

let stream;

addEventListener('hashchange', show);
find('more').addEventListener('click', () => addAnswer().focus());
find('create').addEventListener('submit', create);
addAnswer();
addAnswer();
show();

function show() {
  stream?.close();
  find('state').value = '';
  const id = location.hash.slice(1);
  find('home').hidden = id !== '';
  find('session').hidden = id === '';
  if (id === '') attempt(showSessions);
  else attempt(() => showSession(id));
}

async function showSessions() {
  const { sessions } = await request('GET', '/sessions');
  const items = sessions.map(({ id, title, active }) => {
    const link = make('a', { href: `#${id}`, textContent: title });
    if (!active) link.append(' ', make('small', { textContent: 'closed' }));
    const item = make('li');
    item.append(link);
    return item;
  });
  find('sessions').replaceChildren(...items);
}

async function showSession(id) {
  const { info, options } = await request('GET', `/sessions/${id}`);
  find('title').textContent = info.title;
  const results = {};
  const buttons = options.map(({ id: option, text }) => {
    const button = make('button', { type: 'button', className: 'option' });
    const parts = [make('span', { className: 'bar' }), make('span', { textContent: text })];
    button.append(...parts, make('b', { textContent: '0' }));
    button.addEventListener('click', () => attempt(() => vote(id, option)));
    return button;
  });
  find('options').replaceChildren(...buttons);
  find('close').onclick = () => attempt(() => request('POST', `/sessions/${id}/close`));

  const draw = () => {
    const total = Object.values(results).reduce((sum, votes) => sum + votes, 0);
    for (const [index, button] of buttons.entries()) {
      const votes = results[index + 1] ?? 0;
      button.querySelector('b').textContent = votes;
      button.querySelector('.bar').style.width = `${(100 * votes) / Math.max(total, 1)}%`;
      button.setAttribute('aria-pressed', localStorage[id] === String(index + 1));
    }
    find('total').textContent = total === 1 ? '1 vote' : `${total} votes`;
  };
  const setActive = (isActive) => {
    for (const button of [...buttons, find('close')]) button.disabled = !isActive;
    find('state').value = isActive ? '' : 'This vote is closed.';
  };
  setActive(info.active);

  stream = new EventSource(`/sessions/${id}/results/stream`);
  stream.addEventListener('results', ({ data }) => {
    Object.assign(results, JSON.parse(data));
    draw();
  });
  stream.addEventListener('info', ({ data }) => setActive(JSON.parse(data).active));
  stream.addEventListener('error', () => {
    find('state').value = 'Reconnecting…';
  });
  stream.addEventListener('open', () => {
    find('state').value = '';
  });
}

async function vote(id, option) {
  await request('POST', `/sessions/${id}/votes`, { option, voter });
  localStorage[id] = option;
  for (const [index, button] of [...find('options').children].entries()) {
    button.setAttribute('aria-pressed', String(index + 1) === option);
  }
}

function create(event) {
  event.preventDefault();
  attempt(async () => {
    const texts = [...find('answers').children].map(({ value }) => value.trim());
    const options = texts.filter((text) => text !== '');
    const title = new FormData(find('create')).get('title');
    const { session_id } = await request('POST', '/sessions', { title, options });
    find('create').reset();
    location.hash = session_id;
  });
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

/** Runs an action and displays its error, if any. */
async function attempt(run) {
  try {
    await run();
  } catch (error) {
    find('state').value = error.message;
  }
}

async function request(method, path, body) {
  const response = await fetch(path, { method, body: body && JSON.stringify(body) });
  const json = await response.json();
  if (!response.ok) throw new Error(json.error);
  return json;
}

function make(tag, properties = {}) {
  return Object.assign(document.createElement(tag), properties);
}
