/**
 * Uploads large files to S3 in parts. If a temporary failure outlasts a request's retries, the
 * stored parts are kept, and the next upload of the same body continues after them. A file of any
 * size therefore finishes on a server that accepts only some requests.
 */

import { createHash } from 'node:crypto';
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { S3Error, type S3Session } from './s3-session.ts';
import type { Body } from './target.ts';

/** A larger file is uploaded in parts of this size, which bounds the memory of an upload. */
export const PART_BYTES: number = 8 * 1024 * 1024;

/** S3's limit on the parts of one file. */
const PARTS_MAX = 10_000;

/** A leader uploads one snapshot and one changes file at a time. An older upload is aborted. */
const INTERRUPTED_MAX = 2;

/** The address of a file, as the SDK takes it. */
export type S3Object = { readonly Bucket: string; readonly Key: string };

type Upload = {
  readonly id: S3Object & { readonly UploadId: string | undefined };
  readonly body: Body;
  readonly parts: CompletedPart[];
};

/** Returns the content of a request, with the one checksum that all S3 servers know. */
export function contentOf(bytes: Buffer): { Body: Buffer; ContentMD5: string } {
  return { Body: bytes, ContentMD5: createHash('md5').update(bytes).digest('base64') };
}

/** The multipart uploads to one bucket. */
export class MultipartUploads {
  readonly #session: S3Session;
  /** By key, oldest first. */
  readonly #interrupted: Map<string, Upload> = new Map();

  constructor(session: S3Session) {
    this.#session = session;
  }

  /** Stores a file. @param what starts an error's message @throws BackupError */
  async put(what: string, object: S3Object, body: Body): Promise<void> {
    const upload = await this.#open(what, object, body);
    try {
      await this.#sendParts(what, upload);
      await this.#complete(what, upload);
    } catch (cause) {
      if (cause instanceof S3Error && cause.isTemporary) await this.#keep(upload);
      else await this.#abort(upload);
      throw cause;
    }
  }

  async #open(what: string, object: S3Object, body: Body): Promise<Upload> {
    const earlier = this.#interrupted.get(object.Key);
    this.#interrupted.delete(object.Key);
    if (earlier?.body === body) return earlier;
    if (earlier !== undefined) await this.#abort(earlier);
    const create = new CreateMultipartUploadCommand(object);
    const { UploadId } = await this.#session.call(what, (client) => client.send(create));
    return { id: { ...object, UploadId }, body, parts: [] };
  }

  async #sendParts(what: string, { id, body, parts }: Upload): Promise<void> {
    const partBytes = Math.max(PART_BYTES, Math.ceil(body.sizeBytes / PARTS_MAX));
    while (parts.length * partBytes < body.sizeBytes) {
      const content = contentOf(body.read(parts.length * partBytes, partBytes));
      const number = { PartNumber: parts.length + 1 };
      const part = new UploadPartCommand({ ...id, ...number, ...content });
      const { ETag } = await this.#session.call(what, (client) => client.send(part));
      parts.push({ ...number, ETag });
    }
  }

  async #complete(what: string, { id, body, parts }: Upload): Promise<void> {
    const input = { ...id, MultipartUpload: { Parts: parts } };
    await this.#session.call(what, async (client) => {
      try {
        await client.send(new CompleteMultipartUploadCommand(input));
      } catch (cause) {
        if ((cause as Error).name !== 'NoSuchUpload') throw cause;
        // An attempt whose response was lost may have ended the upload. Only snapshots and changes
        // are large enough for parts, and their writer reads them back.
        const stored = await client.send(new HeadObjectCommand(id)).catch(() => undefined);
        if (stored?.ContentLength !== body.sizeBytes) throw cause;
      }
    });
  }

  async #keep(upload: Upload): Promise<void> {
    const [oldest = upload] = this.#interrupted.set(upload.id.Key, upload).values();
    if (this.#interrupted.size <= INTERRUPTED_MAX) return;
    this.#interrupted.delete(oldest.id.Key);
    await this.#abort(oldest);
  }

  /** The server charges for the parts until this succeeds, or a lifecycle rule removes them. */
  async #abort({ id }: Upload): Promise<void> {
    const abort = new AbortMultipartUploadCommand(id);
    await this.#session.call('cannot abort', (client) => client.send(abort)).catch(() => {});
  }
}
