/**
 * Describes the JSON gateway as an OpenAPI document, for generating clients. It is built from the
 * codecs' schema tables, so it matches what is served. It uses OpenAPI 3.0, which every generator
 * supports.
 */

import type { EtcdRelease } from '../../../include/gateway.ts';
import { type Field, Kind, type MessageType, type Method } from '../../etcd/protobuf/schema.ts';
import type { Methods } from '../calls/methods.ts';

/** A part of the document. */
type Part = { readonly [name: string]: unknown };

const ERROR = 'Error';

/** The JSON schema of each scalar kind. Messages use `$ref` instead. */
const KINDS: Readonly<Record<Exclude<Kind, typeof Kind.Message>, Part>> = {
  [Kind.Bool]: { type: 'boolean' },
  [Kind.Int32]: { type: 'integer', format: 'int32' },
  [Kind.Uint32]: { type: 'integer', format: 'int64' },
  [Kind.Int64]: { type: 'string', format: 'int64' },
  [Kind.Uint64]: { type: 'string', format: 'uint64' },
  [Kind.Int64Number]: { type: 'string', format: 'int64' },
  [Kind.Uint64Number]: { type: 'string', format: 'uint64' },
  [Kind.String]: { type: 'string' },
  [Kind.Bytes]: { type: 'string', format: 'byte' },
};

/** Returns the OpenAPI document for all methods that have a JSON gateway path. */
export function openApiText(methods: Methods, release: EtcdRelease): string {
  const schemas = new Map<string, Part>([[ERROR, errorSchema()]]);
  const paths: Record<string, Part> = {};
  for (const method of methods.list()) {
    for (const [at, path] of method.httpPaths.entries()) {
      paths[path] = { post: operation(method, at, schemas) };
    }
  }
  return JSON.stringify({
    openapi: '3.0.3',
    info: {
      title: 'etcd v3 JSON API',
      description:
        'Responses omit fields that are zero or empty. Streaming methods return one JSON ' +
        'object per line. Served by kvorum.',
      version: release.version,
    },
    servers: [{ url: '/' }],
    security: [{}, { token: [] }],
    paths,
    components: {
      securitySchemes: { token: { type: 'apiKey', in: 'header', name: 'Authorization' } },
      schemas: Object.fromEntries([...schemas].sort(([a], [b]) => (a < b ? -1 : 1))),
    },
  });
}

/** Returns an OpenAPI operation. @param at the position of the path in the method's `httpPaths` */
function operation(method: Method, at: number, schemas: Map<string, Part>): Part {
  const service = method.service.replace(/^.*\./, '');
  const response = refer(method.response, schemas);
  const error = refer(ERROR);
  const lines = { type: 'object', properties: { result: response, error } };
  return {
    tags: [service],
    operationId: `${service}_${method.name}${at === 0 ? '' : at + 1}`,
    requestBody: { required: true, content: json(refer(method.request, schemas)) },
    responses: {
      200: {
        description: method.streamsResponses ? 'One response per line' : 'The response',
        content: json(method.streamsResponses ? lines : response),
      },
      default: { description: 'An error response', content: json(error) },
    },
  };
}

function json(schema: Part): Part {
  return { 'application/json': { schema } };
}

/** Returns a `$ref`. On first use, adds the schemas of the message and those it contains. */
function refer(type: MessageType | typeof ERROR, schemas?: Map<string, Part>): Part {
  const name = type === ERROR ? ERROR : type.name;
  if (type !== ERROR && schemas !== undefined && !schemas.has(name)) {
    const properties: Record<string, Part> = {};
    schemas.set(name, { type: 'object', properties });
    for (const field of type.fields) properties[field.name] = fieldSchema(field, schemas);
  }
  return { $ref: `#/components/schemas/${name}` };
}

function fieldSchema(field: Field, schemas: Map<string, Part>): Part {
  const { kind, message, values, isRepeated } = field;
  let one: Part;
  if (kind === Kind.Message) one = refer(message!, schemas);
  else if (values !== undefined) one = { type: 'string', enum: values.values };
  else one = KINDS[kind];
  return isRepeated ? { type: 'array', items: one } : one;
}

function errorSchema(): Part {
  const [text, code] = [{ type: 'string' }, { type: 'integer', format: 'int32' }];
  return { type: 'object', properties: { error: text, code, message: text } };
}
