/** The limits reference: the value and docstring of each limit that a user or operator can meet. */

import { globSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatExactByteSize } from '../../src/base/byte-size.ts';
import { LIMIT_TOPICS } from './limit-topics.ts';
import { code, docstringText, page, prose, table } from './markdown.ts';

const ROOT = resolve(import.meta.dirname, '../..');

/** The files that define limits. */
const SOURCES = ['include/*.ts', 'src/gateway/{http,http2,json,v2}/*.ts', 'src/node/identity/*.ts'];

/** Captures the docstring and the name of an exported constant. */
const CONSTANT = /^(\/\*\*(?:(?!\*\/)[\s\S])*\*\/)\nexport const ([A-Z0-9_]+)\b/gm;

const INTRODUCTION = `\
A limit that is described as a default can be changed in the [configuration](configuration.md).
The [error reference](errors.md) explains the error names.`;

type Constant = { readonly path: string; readonly docstring: string };

/** Returns the text of limits.md. */
export async function limitsPage(): Promise<string> {
  const constants = findConstants();
  const row = async (name: string): Promise<string[]> => {
    const [constant, ...others] = constants.get(name) ?? [];
    if (constant === undefined || others.length > 0) {
      throw new Error(`${name} must be exported with a docstring by exactly one file`);
    }
    const module: Record<string, number> = await import(constant.path);
    return [code(name), formatValue(name, module[name]!), prose(constant.docstring)];
  };
  const blocks = [INTRODUCTION];
  for (const [topic, names] of Object.entries(LIMIT_TOPICS)) {
    const rows = await Promise.all(names.split(/\s+/).map(row));
    blocks.push(`## ${topic}`, table(['Limit', 'Value', 'Meaning'], rows));
  }
  return page('Limits', 'the constants that `scripts/docs/limit-topics.ts` lists', blocks);
}

function findConstants(): Map<string, Constant[]> {
  const constants = new Map<string, Constant[]>();
  for (const path of globSync(SOURCES, { cwd: ROOT }).map((file) => resolve(ROOT, file))) {
    for (const [, comment = '', name = ''] of readFileSync(path, 'utf8').matchAll(CONSTANT)) {
      const found = { path, docstring: docstringText(comment) };
      constants.getOrInsert(name, []).push(found);
    }
  }
  return constants;
}

/** Formats a value with the unit that its name contains. */
function formatValue(name: string, value: number): string {
  const words = name.split('_');
  const number = value.toLocaleString('en-US');
  if (words.includes('BYTES') || words.includes('LENGTH')) {
    const size = formatExactByteSize(value).replace(/(?<=\d)(?=[A-Z])/, ' ');
    const text = /^\d+( B)?$/.test(size) ? `${number} bytes` : size;
    return name.endsWith('_PER_SECOND') ? `${text} per second` : text;
  }
  if (words.includes('MS')) return value < 1_000 ? `${number} ms` : `${value / 1_000} s`;
  if (words.includes('SECONDS')) return `${number} s`;
  return words.includes('DAYS') ? `${number} days` : number;
}
