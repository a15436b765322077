/** An S3 server in memory, on loopback, with faults that a real one cannot be made to have. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

/** Handles a request instead of the server, unless it returns false. */
export type Fault = (request: IncomingMessage, response: ServerResponse) => unknown;

/** Never responds. */
export const HANG: Fault = () => {};

/** Rejects writes, as MinIO does on a full disk. */
export const FULL: Fault = ({ method }, response) =>
  method === 'PUT' && reject(response, 507, 'XMinioStorageFull');

/** Responds with an S3 error. */
export function reject(response: ServerResponse, status: number, code: string): ServerResponse {
  return response
    .writeHead(status)
    .end(`<Error><Code>${code}</Code><Message>No.</Message></Error>`);
}

/** The server. It has one bucket, of any name, and checks no signatures. */
export class FaultyS3 {
  readonly objects: Map<string, Buffer> = new Map();
  /** The parts of the multipart uploads in progress, by upload id. */
  readonly uploads: Map<string, Buffer[]> = new Map();
  fault: Fault | undefined;
  /** Whether the response that completes a multipart upload has a `Location`. */
  sendsLocation = true;
  readonly #server: Server = createServer((request, response) => {
    buffer(request).then(
      (body) => {
        const isHandled = this.fault !== undefined && this.fault(request, response) !== false;
        if (!isHandled) this.#serve(request, body, response);
      },
      () => response.destroy(),
    );
  });

  /** Starts the server, and returns a target in it. */
  async listen(): Promise<string> {
    this.#server.keepAliveTimeout = 0;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.#server.address() as AddressInfo;
    return `s3://bucket?endpoint=http://127.0.0.1:${port}`;
  }

  /** Closes all connections, which fails the requests that hang. */
  disconnect(): void {
    this.#server.closeAllConnections();
  }

  close(): void {
    this.#server.close();
    this.disconnect();
  }

  #serve({ method, url = '', headers }: IncomingMessage, body: Buffer, response: ServerResponse) {
    const { pathname, searchParams: query } = new URL(url, 'http://s3');
    const key = decodeURIComponent(pathname).split('/').slice(2).join('/');
    response.setHeader('etag', '"tag"');
    if (query.has('list-type')) return response.end(this.#list(query));
    if (query.has('uploads')) {
      // Real ids may have characters that need escaping.
      const id = `+${key}=`;
      this.uploads.set(id, []);
      return response.end(xml('InitiateMultipartUploadResult', xml('UploadId', id)));
    }
    const id = query.get('uploadId');
    if (id !== null) {
      const parts = this.uploads.get(id);
      if (parts === undefined) return reject(response, 404, 'NoSuchUpload');
      if (method === 'PUT') parts[Number(query.get('partNumber')) - 1] = body;
      else this.uploads.delete(id);
      if (method !== 'POST') return response.writeHead(method === 'PUT' ? 200 : 204).end();
      this.objects.set(key, Buffer.concat(parts));
      const location = this.sendsLocation ? xml('Location', key) : '';
      return response.end(xml('CompleteMultipartUploadResult', location + ETAG));
    }
    if (method === 'PUT') this.objects.set(key, body);
    if (method === 'DELETE') this.objects.delete(key);
    if (method === 'PUT' || method === 'DELETE') return response.end();
    const content = this.objects.get(key);
    if (content === undefined) return reject(response, 404, 'NoSuchKey');
    const offset = Number(/\d+/.exec(headers.range ?? '') ?? 0);
    const { length } = content;
    response.setHeader('content-length', length - offset);
    if (offset > 0) response.setHeader('content-range', `bytes ${offset}-${length - 1}/${length}`);
    return response.writeHead(offset > 0 ? 206 : 200).end(content.subarray(offset));
  }

  #list(query: URLSearchParams): string {
    const prefix = query.get('prefix') ?? '';
    const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
    const names = [...this.objects.keys()]
      .filter((key) => key.startsWith(prefix))
      .map((key) => key.slice(0, key.indexOf('/', prefix.length) + 1 || undefined));
    const all = [...new Set(names)].filter((name) => name > after).sort();
    const entries = all.slice(0, 1_000).map((name) => {
      const size = this.objects.get(name)?.length;
      return size === undefined
        ? xml('CommonPrefixes', xml('Prefix', name))
        : xml('Contents', xml('Key', name) + xml('Size', size) + ETAG);
    });
    const next = xml('IsTruncated', all.length > 1_000) + xml('NextContinuationToken', all[999]);
    return xml('ListBucketResult', next + entries.join(''));
  }
}

/** With entities, as AWS writes it. */
const ETAG = '<ETag>&quot;tag&quot;</ETag>';

/** Returns an XML element. */
export function xml(name: string, content: unknown = ''): string {
  return `<${name}>${content}</${name}>`;
}
