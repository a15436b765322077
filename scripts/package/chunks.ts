/**
 * Splits the compiled program into chunks of modules that load together, so that a command loads
 * only the chunks it needs. esbuild does the splitting and emits ES modules. The binary can only
 * load scripts, so this file rewrites the import and export statements.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin, transform } from 'esbuild';
import { bundledPackages } from '../bundled-packages.ts';

const ADDON_FINDER = 'node-gyp-build-optional-packages';

/**
 * Substitutes the binary's own thread starter, string width and addon loader. msgpackr and
 * ws run without their optional addons.
 */
const replaced: Plugin = {
  name: 'replaced',
  setup(esbuild) {
    const ours = (name: string) => ({ path: join(import.meta.dirname, name) });
    esbuild.onResolve({ filter: /\/thread\.js$/ }, () => ours('thread.ts'));
    esbuild.onResolve({ filter: /^string-width$/ }, () => ours('width.ts'));
    esbuild.onResolve({ filter: new RegExp(`^${ADDON_FINDER}$`) }, ({ importer }) =>
      importer.includes('/node_modules/lmdb/')
        ? ours('addon.ts')
        : { path: importer, namespace: 'absent' },
    );
    // This module is CommonJS, and a chunk cannot require an ES module, so it gets its own copy.
    esbuild.onLoad({ filter: /\/node-unix-socket\/js\/addon\.js$/ }, async () => {
      const source = readFileSync(ours('addon.ts').path);
      const { code } = await transform(source, { loader: 'ts', format: 'cjs' });
      return { contents: `${code}module.exports = loadAddon('unix-socket');` };
    });
    // koffi's script only finds the addon and adds deprecated names to it.
    esbuild.onLoad({ filter: /\/node_modules\/koffi\/index\.js$/ }, () => ({
      contents: "import { loadAddon } from './addon.ts'; export default loadAddon('koffi');",
      resolveDir: import.meta.dirname,
    }));
    esbuild.onLoad({ filter: /\/@node-rs\/crc32\/index\.js$/ }, () => ({
      contents:
        "import { loadAddon } from './addon.ts'; export const { crc32 } = loadAddon('crc32');",
      resolveDir: import.meta.dirname,
    }));
    // Otherwise ws would look for these packages in the working directory.
    esbuild.onResolve({ filter: /^(?:bufferutil|utf-8-validate)$/ }, ({ path }) => ({
      path,
      namespace: 'missing',
    }));
    esbuild.onLoad({ filter: /./, namespace: 'missing' }, () => ({
      contents: "module.exports = undefined; throw new Error('no addon');",
    }));
    esbuild.onLoad({ filter: /./, namespace: 'absent' }, ({ path }) => ({
      contents: `module.exports = () => { throw new Error('no addon'); }; // ${path}`,
    }));
  },
};

/**
 * Writes the chunks of a program to a directory.
 *
 * @param entries the entry point of each thread, by name
 * @returns the file names of the chunks, and the folders of the npm packages in them
 */
export async function writeChunks(
  entries: Readonly<Record<string, string>>,
  directory: string,
): Promise<{ names: string[]; packages: string[] }> {
  const { outputFiles, metafile } = await build({
    entryPoints: { ...entries },
    outdir: directory,
    write: false,
    metafile: true,
    bundle: true,
    splitting: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    // Omit the `module` condition, which would make CommonJS packages require ES modules.
    conditions: [],
    // Keep names readable in stack traces. The code is only about 1% of the runtime's size.
    minify: false,
    legalComments: 'inline',
    logLevel: 'warning',
    define: {
      'import.meta.url': '"file:///kvorum/"',
      'import.meta.filename': '"kvorum"',
      'import.meta.resolve': 'require.resolve',
    },
    plugins: [replaced],
  });
  const names = outputFiles.map(({ path, text }) => {
    const name = path.slice(directory.length + 1);
    writeFileSync(path, toScript(text, name));
    return name;
  });
  return { names, packages: bundledPackages(metafile) };
}

/** The name of the chunk loader inside a script. No name in the program may shadow it. */
const LOAD = '$loadChunk';

/** Each form of import and export that esbuild emits, with its replacement in a script. */
const REWRITES: readonly (readonly [RegExp, (...found: string[]) => string])[] = [
  [/^#!.*$/m, () => ''],
  [/^import "([^"]+)";$/gm, (_, from) => load(from)],
  [
    /^import (?:\* as )?([^\s{},*]+) from "([^"]+)";$/gm,
    (_, all, from) => `const ${all} = ${load(from)}`,
  ],
  [/^import \{([^}]*)\} from "([^"]+)";$/gm, (_, names, from) => bind(names, from)],
  [
    /^import ([^\s{},*]+), \{([^}]*)\} from "([^"]+)";$/gm,
    (_, all, names, from) => bind(`default as ${all}, ${names}`, from),
  ],
  [
    /^export \{([^}]*)\};$/gm,
    (_, names = '') =>
      `Object.assign(exports, {${names.replace(/(\S+) as ([^\s,]+)/g, '$2: $1')}});`,
  ],
  // A CommonJS package imported as a whole: Node also exposes its properties as named exports.
  [
    /^export default (.+);$/gm,
    (_, value) => `exports.default = ${value}; Object.assign(exports, exports.default);`,
  ],
  [
    /\bimport\("([^"]+)"\)/g,
    (_, from) => `Promise.resolve().then(() => ${load(from).slice(0, -1)})`,
  ],
];

function load(from = ''): string {
  return `${LOAD}(${JSON.stringify(from.replace(/^\.\//, ''))});`;
}

/** Rewrites a named import. The default export of a Node built-in is the module itself. */
function bind(names = '', from = ''): string {
  const [, whole] = from.startsWith('./') ? [] : (/\bdefault as ([^\s,]+)/.exec(names) ?? []);
  const rest = whole === undefined ? names : names.replace(/\bdefault as [^\s,]+,?/, '');
  const all = whole === undefined ? '' : `const ${whole} = ${load(from)} `;
  return `${all}const {${rest.replaceAll(' as ', ': ')}} = ${load(from)}`;
}

/** Module syntax that must not remain in a script. Allowed: a method named `import`, and JSDoc. */
const LEFTOVER_SYNTAX = new RegExp(
  [
    /^(import|export)\b.*|\b__esm\b.*|import\.meta.*/.source,
    /^(?!\s*(import\(.*\{$|\/?\*)).*(?<!\.)\bimport\(.*/.source,
  ].join('|'),
  'm',
);

/** Converts an ES module to a script that evaluates to a function of `exports` and the loader. */
function toScript(module: string, name: string): string {
  let text = module;
  for (const [form, replacement] of REWRITES) text = text.replace(form, replacement);
  const leftover = LEFTOVER_SYNTAX.exec(text)?.[0];
  if (leftover !== undefined) throw new Error(`${name}: not made for a script: ${leftover}`);
  return `(function (exports, ${LOAD}) { 'use strict'; const require = ${LOAD};\n${text}\n})`;
}
