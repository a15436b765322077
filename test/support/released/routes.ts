/** Finds the routes that a client port serves, by trying every path that its source names. */

import { once } from 'node:events';
import { connect } from 'node:http2';

/** A route that exists rejects these bodies as malformed, so trying it changes nothing. */
const BAD_JSON = '[}';
const BAD_PROTOBUF_FRAME = Buffer.from([0, 0, 0, 0, 1, 0xff]);

/** What the server answers where it has no route, or none for the method. */
const HTTP_ABSENT = [404, 405, 501];
const GRPC_UNIMPLEMENTED = '12';

/** Paths that the source puts together from parts. */
const COMPOSED = [
  ...['/v3beta/kv/range', '/ui/', '/ui/lab/', '/livez', '/readyz'],
  ...['keys', 'members', 'machines', 'stats/self', 'stats/store'].map((path) => `/v2/${path}`),
  ...['enable', 'users', 'roles'].map((path) => `/v2/auth/${path}`),
];

/**
 * Lists the routes.
 *
 * @param source the text of all source files
 * @param proto the text of all .proto files
 */
export async function listRoutes(endpoint: string, source: string, proto: string) {
  const named = `${source}\n${proto}`.match(/(?<=['"])\/[a-z][\w./-]*(?=['"])/g) ?? [];
  const routes: string[] = [];
  for (const path of new Set([...named, ...COMPOSED])) {
    for (const method of path.startsWith('/v3') ? ['POST'] : ['GET', 'PUT', 'POST']) {
      // In the v2 API these methods would write.
      if (path.startsWith('/v2') && method !== 'GET') continue;
      const body = method === 'GET' ? null : BAD_JSON;
      const response = await fetch(`http://${endpoint}${path}`, {
        method,
        body,
        redirect: 'manual',
      });
      await response.body?.cancel();
      if (!HTTP_ABSENT.includes(response.status)) routes.push(`${method} ${path}`);
    }
  }
  return [...routes, ...(await listGrpcMethods(endpoint, proto))];
}

async function listGrpcMethods(endpoint: string, proto: string): Promise<string[]> {
  const session = connect(`http://${endpoint}`);
  const methods: string[] = [];
  const scope = { package: '', service: '', rpc: '' };
  for (const [, keyword, name] of proto.matchAll(/^\s*(package|service|rpc) ([\w.]+)/gm)) {
    scope[keyword as keyof typeof scope] = name!;
    if (keyword !== 'rpc') continue;
    const path = `/${scope.package}.${scope.service}/${name}`;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const stream = session.request(headers);
    let status: unknown;
    const noteStatus = (received: Record<string, unknown>): void => {
      status ??= received['grpc-status'];
    };
    stream.on('response', noteStatus).on('trailers', noteStatus).resume().end(BAD_PROTOBUF_FRAME);
    await once(stream, 'close');
    if (status !== GRPC_UNIMPLEMENTED) methods.push(`gRPC ${path}`);
  }
  session.close();
  return methods;
}
