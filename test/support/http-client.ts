/** Requests for what `fetch` cannot do: client certificates, Unix sockets and agents. */

import type { ClientRequest, IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

/** Sends a request. Resolves with the response before its body is read. */
export function responseTo(
  request: ClientRequest,
  body?: string | Buffer,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.on('response', resolve).on('error', reject).end(body);
  });
}

/** Sends a request, and reads the whole response. */
export async function answerTo(request: ClientRequest, body?: string | Buffer) {
  const response = await responseTo(request, body);
  const { statusCode: status = 0, headers } = response;
  return { status, headers, text: await text(response) };
}
