/**
 * A link is an empty file whose name chains a backup file to its predecessor, and records its
 * writer and its key.
 *
 *   TIMELINE/links/NAME.v1-TERM-KEY-ORIGIN-BEFORE-AFTER
 */

import { createHash } from 'node:crypto';
import { BackupError } from '../../../include/backup.ts';
import type { Target } from '../target/target.ts';
import { newerFormat } from './changes.ts';
import { type BackupFile, byIndex, indexText, type Link, nameFile, parseFiles } from './names.ts';

const VERSION = 1;
const NAME = /^(.+)\.v(\d+)-([\w-]+)$/;
const FIELDS = /^\d{1,16}(-\d{1,16}){4}$/;

/** A file with its link. The link is stored first, so the file may not exist. */
export type LinkedFile = BackupFile & { readonly link: Link };

/** Returns the `keyId` of a set of public keys. */
export function keyIdOf(recipients: readonly string[]): number {
  if (recipients.length === 0) return 0;
  const text = [...new Set(recipients)].sort().join();
  return createHash('sha256').update(text).digest().readUIntBE(0, 6);
}

/** Returns whether a file is known to be encrypted to exactly these keys. */
export function hasKey({ link, isEncrypted }: BackupFile, keyId: number): boolean {
  return isEncrypted ? link?.keyId === keyId : keyId === 0;
}

/** Returns the name of a file's link. */
export function nameLink({ name, link }: Pick<LinkedFile, 'name' | 'link'>): string {
  const [timeline, , base] = name.split('/');
  const fields = [link.term, link.keyId, link.originIndex, link.before, link.after];
  return `${timeline}/links/${base}.v${VERSION}-${fields.join('-')}`;
}

/** Lists the links of the files that end at `fromIndex` or later, in order. @throws BackupError */
export async function listLinks(target: Target, id: string, fromIndex = 0): Promise<LinkedFile[]> {
  const folder = `${id}/links/`;
  const listing = await target.list(folder, fromIndex > 0 ? indexText(fromIndex) : '');
  const files = listing.flatMap(({ name }) => {
    const [, base = '', version, fields = ''] = NAME.exec(name) ?? [];
    if (Number(version) > VERSION) {
      throw new BackupError(newerFormat(`${target.url}/${folder}${name}`, version));
    }
    const [facts] = parseFiles('', [{ name: base, sizeBytes: 0 }]);
    if (facts === undefined || !FIELDS.test(fields)) return [];
    const numbers = fields.split('-').map(Number);
    const [term = 0, keyId = 0, originIndex = 0, before = 0, after = 0] = numbers;
    return { ...nameFile(id, facts, 0), link: { term, keyId, originIndex, before, after } };
  });
  return files.sort(byIndex);
}

/** Adds their links to files. List the links after the files, because they are stored before. */
export function withLinks(files: readonly BackupFile[], all: readonly LinkedFile[]): BackupFile[] {
  const links = new Map(all.map(({ name, link }) => [name, link]));
  return files.map((file) => {
    const link = links.get(file.name);
    return link === undefined ? file : { ...file, link };
  });
}
