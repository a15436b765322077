/**
 * HTTP for AWS's SDK, with two checks that it lacks. It would buffer a response of any size, and it
 * would take any page with status 200 for an empty listing or a finished upload.
 */

import { Readable } from 'node:stream';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { readAll } from './target.ts';

/** The largest response, except for a file's content. A page of 1,000 keys has less than 1 MiB. */
const XML_BYTES_MAX = 8 * 1024 * 1024;

type Handle = NodeHttpHandler['handle'];

/** What the transport adds to a response. The SDK turns 200 into 503 if the body is an error. */
export type SentStatus = { readonly sentStatus?: number };

/** A pool of connections. It follows no redirect. */
export class S3Transport extends NodeHttpHandler {
  constructor(ca: Buffer | undefined, stallMsMax: number) {
    super({ connectionTimeout: stallMsMax, socketTimeout: stallMsMax, httpsAgent: { ca } });
  }

  override async handle(...[request, options]: Parameters<Handle>): ReturnType<Handle> {
    const { response } = await super.handle(request, options);
    const isAccepted = response.statusCode < 300;
    const root = rootElementOf(request);
    if (isAccepted && request.method === 'GET' && root === undefined) return { response };
    // The SDK finds an error in an accepted response only if nothing follows it.
    const text = String(await readAll(response.body, XML_BYTES_MAX, 'the response')).trim();
    if (isAccepted && root !== undefined && !new RegExp(`</(${root}|Error)>$`).test(text)) {
      // S3 sends its status first and may break off later, so this is worth a retry.
      throw Object.assign(new Error(`the response is no complete ${root}`), { $retryable: {} });
    }
    response.body = Readable.from(Buffer.from(text));
    return { response: Object.assign(response, { sentStatus: response.statusCode }) };
  }
}

function rootElementOf({ method, query }: Parameters<Handle>[0]): string | undefined {
  if ('list-type' in query) return 'ListBucketResult';
  if ('uploads' in query) return 'InitiateMultipartUploadResult';
  return method === 'POST' && 'uploadId' in query ? 'CompleteMultipartUploadResult' : undefined;
}
