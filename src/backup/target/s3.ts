/** A backup target in S3-compatible storage. */

import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { BackupError, type S3Location } from '../../../include/backup.ts';
import { S3Session } from './s3-session.ts';
import type { S3Settings } from './s3-settings.ts';
import { type Body, type Listed, missingFile, type Patience, type Target } from './target.ts';

/** A larger file is uploaded in parts of this size, which bounds the memory of an upload. */
const PART_BYTES = 8 * 1024 * 1024;

/** S3's limits on the parts of one file, and on the keys in one page of a listing. */
const PARTS_MAX = 10_000;
const PAGE_KEYS_MAX = 1_000;

const NO_LOCATION = 'BUG: failed to parse server response';

/** A target under a prefix of an existing bucket. */
export class S3Target implements Target {
  readonly url: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #session: S3Session;

  constructor(location: S3Location, settings: S3Settings, patience: Patience) {
    this.url = location.url;
    this.#bucket = location.bucket;
    this.#prefix = location.prefix;
    this.#session = new S3Session(settings, patience);
  }

  async put(name: string, body: Body): Promise<void> {
    const what = `cannot write ${this.url}/${name}`;
    const key = this.#prefix + name;
    if (body.sizeBytes > PART_BYTES) return this.#putInParts(what, key, body);
    const bytes = body.read(0, body.sizeBytes);
    await this.#session.call(what, (client) => client.putObject(this.#bucket, key, bytes));
  }

  /** A download that breaks continues where it stopped, as long as each attempt makes progress. */
  async *get(name: string): AsyncIterable<Buffer> {
    const what = `cannot read ${this.url}/${name}`;
    const key = this.#prefix + name;
    let firstEtag: string | undefined;
    for (let doneBytes = 0; ; ) {
      const offset = doneBytes;
      const response = (await this.#session
        .call(what, (client) => client.getPartialObject(this.#bucket, key, offset), true)
        .catch((cause: BackupError) => {
          throw cause.fileFault === 'missing' ? missingFile(this.url, name) : cause;
        })) as IncomingMessage;
      const { etag } = response.headers;
      firstEtag ??= etag;
      if (offset > 0 && (response.statusCode !== 206 || etag !== firstEtag)) {
        response.destroy();
        throw new BackupError(`${what}: the download broke and cannot be continued; try again`);
      }
      try {
        for await (const piece of response as AsyncIterable<Buffer>) {
          doneBytes += piece.length;
          yield piece;
        }
        return;
      } catch (cause) {
        if (doneBytes === offset) throw this.#session.failureOf(what, cause);
      }
    }
  }

  has(name: string): Promise<boolean> {
    const what = `cannot read ${this.url}/${name}`;
    const key = this.#prefix + name;
    return isFound(this.#session.call(what, (client) => client.statObject(this.#bucket, key)));
  }

  async list(folder: string, after = ''): Promise<Listed[]> {
    const what = `cannot list ${this.url}/${folder}`;
    const prefix = this.#prefix + folder;
    const listed: Listed[] = [];
    for (let token = ''; ; ) {
      const start = token === '' && after !== '' ? prefix + after : '';
      const page = await this.#session.call(what, (client) =>
        client.listObjectsV2Query(this.#bucket, prefix, token, '/', PAGE_KEYS_MAX, start),
      );
      for (const { name, prefix: child, size } of page.objects) {
        listed.push({ name: (name ?? child.slice(0, -1)).slice(prefix.length), sizeBytes: size });
      }
      if (!page.isTruncated) return listed;
      // The library parses text that looks like a number as one.
      const next = String(page.nextContinuationToken);
      if (next === '' || next === token) {
        throw new BackupError(`${what}: the server does not support ListObjectsV2`);
      }
      token = next;
    }
  }

  async remove(name: string): Promise<void> {
    const what = `cannot remove ${this.url}/${name}`;
    const key = this.#prefix + name;
    await isFound(this.#session.call(what, (client) => client.removeObject(this.#bucket, key)));
  }

  close(): void {
    this.#session.close();
  }

  /** The library's `putObject` would number the parts from 2, and never abort a failed upload. */
  async #putInParts(what: string, objectName: string, body: Body): Promise<void> {
    const session = this.#session;
    const bucketName = this.#bucket;
    const id = await session.call(what, async (client) =>
      String(await client.initiateNewMultipartUpload(bucketName, objectName, {})),
    );
    // Of the library's calls below, only the one that completes the upload escapes the id.
    const upload = { bucketName, objectName, uploadID: encodeURIComponent(id) };
    const partBytes = Math.max(PART_BYTES, Math.ceil(body.sizeBytes / PARTS_MAX));
    const parts: { part: number; etag: string }[] = [];
    try {
      for (let offset = 0; offset < body.sizeBytes; offset += partBytes) {
        const bytes = body.read(offset, partBytes);
        const headers = { 'Content-MD5': createHash('md5').update(bytes).digest('base64') };
        const part = { ...upload, partNumber: parts.length + 1, headers };
        parts.push(await session.call(what, (client) => client.uploadPart(part, bytes)));
      }
      await session.call(what, (client) =>
        client.completeMultipartUpload(bucketName, objectName, id, parts).catch(allowNoLocation),
      );
    } catch (cause) {
      // The server charges for the parts until the upload is aborted.
      await session
        .call(what, (client) =>
          client.abortMultipartUpload(bucketName, objectName, upload.uploadID),
        )
        .catch(() => {});
      throw cause;
    }
  }
}

/**
 * Ignores the library's error for a `CompleteMultipartUploadResult` that has no `Location`.
 * Only snapshots and changes are large enough for parts, and `TimelineWriter.add` reads those back.
 */
function allowNoLocation(cause: unknown): void {
  if (!(cause instanceof Error && cause.message === NO_LOCATION)) throw cause;
}

/** Waits for a call, and returns false instead of failing if its file does not exist. */
async function isFound(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (cause) {
    if (cause instanceof BackupError && cause.fileFault === 'missing') return false;
    throw cause;
  }
}
