/** The API reference: the exports of the package's entry points. */

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type Declaration, type Exports, readExports } from './declarations.ts';
import { code, codeBlock, page, prose } from './markdown.ts';

const ROOT = resolve(import.meta.dirname, '../..');

/** Each entry point's import name, file in src/, and introduction. */
const ENTRY_POINTS = [
  [
    'kvorum',
    'kvorum',
    'Start with the [client guide](../develop/client.md). `kvorum-client` has the same exports, ' +
      'except those for embedding a node.',
  ],
  ['kvorum/testing', 'testing', 'See [testing](../develop/client.md#testing).'],
  ['kvorum/raft', 'raft', 'The Raft core alone. See [embedding](../develop/embedding.md).'],
] as const;

/** Stands for the declaration of ErrorCode, whose members have their own page. */
const ERROR_CODES =
  'Its members, such as `ErrorCode.Compacted`, are in the ' +
  '[error reference](errors.md#error-codes).';

/** Exports that tune or inspect the implementation. No user of the library needs them. */
const INTERNAL = [
  ...['BACKOFF_MAX_MS', 'BACKOFF_MIN_MS', 'LEARNED_NODES_MAX', 'REDIRECT_HOPS_MAX'],
  ...['TransactionReply', 'Introduction', 'campaignTimer', 'checkRaft', 'newestEntries'],
  ...['INCARNATIONS_VERSION', 'MEMBER_URLS_VERSION', 'MEMBER_NAME_BYTES_MAX', 'MEMBER_URLS_MAX'],
  ...['MEMBER_URL_BYTES_MAX', 'INCARNATION_MAX', 'LEASE_KEPT_MS', 'PROMISE_MS_MAX', 'NO_ENTRIES'],
  ...['TERM_JUMP_MAX', 'TERM_MAX', 'TERM_USABLE_MAX', 'UNKNOWN_PEER_ELECTION_TIMEOUTS'],
];

/** Headings by the kind of a name's first declaration. */
const SECTIONS = [
  ['Functions', ['function']],
  ['Classes', ['class']],
  ['Types', ['type', 'interface']],
  ['Constants and enumerations', ['const']],
] as const;

/** Returns the text of api.md. */
export function apiPage(): string {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'kvorum-api-'));
  emitDeclarations(directory.path);
  const blocks = ENTRY_POINTS.flatMap(([name, file, introduction]) => [
    `## ${code(name)}`,
    introduction,
    ...moduleBlocks(file, readExports(join(directory.path, 'src', `${file}.d.ts`))),
  ]);
  return page('Library API', 'the declarations of the entry points in `src/`', blocks);
}

function emitDeclarations(directory: string): void {
  const flags = ['-p', 'tsconfig.build.json', '--emitDeclarationOnly', '--noCheck'];
  const output = ['--outDir', directory, '--tsBuildInfoFile', join(directory, 'build-info')];
  execFileSync(join(ROOT, 'node_modules/.bin/tsc'), [...flags, ...output], {
    cwd: ROOT,
    stdio: ['ignore', 2, 2],
  });
}

function moduleBlocks(prefix: string, exports: Exports): string[] {
  const names = [...exports.keys()]
    .filter((name) => !INTERNAL.includes(name))
    .filter((name) => !exports.get(name)![0]!.docstring.includes('@unlisted'))
    .sort();
  const link = (name: string): string => `[${code(name)}](#${prefix}.${name})`;
  const sections = SECTIONS.map(([heading, kinds]) => ({
    heading,
    members: names.filter((name) => kinds.some((kind) => kind === exports.get(name)![0]!.kind)),
  })).filter(({ members }) => members.length > 0);
  const entry = (name: string): string[] => {
    const declarations = exports.get(name)!;
    // A recipe declares only the methods that it needs, and an application has one kind of client.
    const text = declarations
      .map((each) => each.text)
      .join('\n')
      .replaceAll('client: Client', 'client: ConnectedClient');
    const words = new Set(text.match(/\b[A-Z]\w+/g));
    const related = names.filter((other) => other !== name && words.has(other));
    return [
      `<a id="${prefix}.${name}"></a>`,
      `#### ${code(name)}`,
      describe(declarations[0]!),
      name === 'ErrorCode' ? ERROR_CODES : codeBlock('ts', text),
      related.length === 0 ? '' : `See ${related.map(link).join(', ')}.`,
    ];
  };
  return [
    ...sections.map(({ heading, members }) => `**${heading}:** ${members.map(link).join(', ')}`),
    ...sections.flatMap(({ heading, members }) => [`### ${heading}`, ...members.flatMap(entry)]),
  ];
}

/** Converts a docstring to Markdown: indented paragraphs become code, and tags become a list. */
function describe({ docstring }: Declaration): string {
  const [body = '', ...tags] = `\n${docstring}`.split(/\s@(?=param|returns|throws)/);
  const paragraphs = body
    .trim()
    .split('\n\n')
    .map((text) => (text.startsWith('  ') ? codeBlock('text', text) : prose(text)));
  const items = tags.map((tag) =>
    prose(tag.trim().replace(/\s+/g, ' '))
      .replace(/^param (\S+)/, '`$1`:')
      .replace(/^[a-z]+/, (word) => `**${word[0]!.toUpperCase()}${word.slice(1)}:**`),
  );
  return [...paragraphs, items.map((item) => `- ${item}`).join('\n')].join('\n\n').trim();
}
