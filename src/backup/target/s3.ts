/** A backup target in S3-compatible storage. */

import type { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  type GetObjectCommandOutput,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { BackupError, type S3Location } from '../../../include/backup.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { contentOf, MultipartUploads, PART_BYTES, type S3Object } from './s3-multipart.ts';
import { S3Session } from './s3-session.ts';
import type { S3Settings } from './s3-settings.ts';
import {
  type Body,
  type Listed,
  missingFile,
  type Patience,
  pauseBeforeRetry,
  type Target,
} from './target.ts';

/** AWS's limit on the keys in one page of a listing. Other servers would send more. */
const PAGE_KEYS_MAX = 1_000;

/** A target under a prefix of an existing bucket. */
export class S3Target implements Target {
  readonly url: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #retryCount: number;
  readonly #session: S3Session;
  readonly #uploads: MultipartUploads;

  constructor(location: S3Location, settings: S3Settings, patience: Patience) {
    this.url = location.url;
    this.#bucket = location.bucket;
    this.#prefix = location.prefix;
    this.#retryCount = patience.retryCount;
    this.#session = new S3Session(settings, patience);
    this.#uploads = new MultipartUploads(this.#session);
  }

  async put(name: string, body: Body): Promise<void> {
    const what = `cannot write ${this.url}/${name}`;
    const object = this.#objectOf(name);
    if (body.sizeBytes > PART_BYTES) return this.#uploads.put(what, object, body);
    const put = new PutObjectCommand({ ...object, ...contentOf(body.read(0, body.sizeBytes)) });
    await this.#session.call(what, (client) => client.send(put));
  }

  /** A download that breaks continues where it stopped. Any progress renews its retries. */
  async *get(name: string): AsyncIterable<Buffer> {
    const what = `cannot read ${this.url}/${name}`;
    let retriedCount = 0;
    let firstEtag: string | undefined;
    for (let doneBytes = 0; ;) {
      const offset = doneBytes;
      const { Body, ETag, ContentRange } = await this.#download(what, name, offset);
      const content = Body as Readable;
      if (offset === 0) firstEtag = ETag;
      else if (ETag !== firstEtag || !ContentRange?.startsWith(`bytes ${offset}-`)) {
        content.destroy();
        throw new BackupError(`${what}: the download broke and cannot be continued; try again`);
      }
      try {
        for await (const piece of content as AsyncIterable<Buffer>) {
          doneBytes += piece.length;
          reportStartProgress();
          yield piece;
        }
        return;
      } catch (cause) {
        if (doneBytes > offset) retriedCount = 0;
        else if (retriedCount >= this.#retryCount) throw this.#session.errorOf(what, cause);
        else {
          await pauseBeforeRetry(retriedCount);
          retriedCount += 1;
        }
      }
    }
  }

  async has(name: string, sizeBytesMin = 0): Promise<boolean> {
    const what = `cannot read ${this.url}/${name}`;
    const head = new HeadObjectCommand(this.#objectOf(name));
    const call = this.#session.call(what, (client) => client.send(head));
    return (await isFound(call)) && ((await call).ContentLength ?? sizeBytesMin) >= sizeBytesMin;
  }

  async list(folder: string, after = ''): Promise<Listed[]> {
    const what = `cannot list ${this.url}/${folder}`;
    const prefix = this.#prefix + folder;
    const listed: Listed[] = [];
    for (let token: string | undefined; ;) {
      const list = new ListObjectsV2Command({
        Bucket: this.#bucket,
        Prefix: prefix,
        Delimiter: '/',
        MaxKeys: PAGE_KEYS_MAX,
        ContinuationToken: token,
        StartAfter: token === undefined && after !== '' ? prefix + after : undefined,
      });
      const page = await this.#session.call(what, (client) => client.send(list));
      reportStartProgress();
      for (const { Key = '', Size = 0 } of page.Contents ?? []) {
        listed.push({ name: Key.slice(prefix.length), sizeBytes: Size });
      }
      for (const { Prefix = '' } of page.CommonPrefixes ?? []) {
        listed.push({ name: Prefix.slice(prefix.length, -1), sizeBytes: 0 });
      }
      if (!page.IsTruncated) return listed;
      if (!page.NextContinuationToken || page.NextContinuationToken === token) {
        throw new BackupError(`${what}: the server does not support ListObjectsV2`);
      }
      token = page.NextContinuationToken;
    }
  }

  async remove(name: string): Promise<void> {
    const what = `cannot remove ${this.url}/${name}`;
    const remove = new DeleteObjectCommand(this.#objectOf(name));
    await isFound(this.#session.call(what, (client) => client.send(remove)));
  }

  close(): void {
    this.#session.close();
  }

  #objectOf(name: string): S3Object {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #download(what: string, name: string, offset: number): Promise<GetObjectCommandOutput> {
    const range = offset > 0 ? `bytes=${offset}-` : undefined;
    const get = new GetObjectCommand({ ...this.#objectOf(name), Range: range });
    return this.#session
      .call(what, (client) => client.send(get))
      .catch((cause: BackupError) => {
        throw cause.fileFault === 'missing' ? missingFile(this.url, name) : cause;
      });
  }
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
