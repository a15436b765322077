/** An OTLP/gRPC collector that records the spans that it receives. */

import { createServer } from 'node:http2';
import type { Test } from 'tap';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import {
  type Field,
  field,
  Kind,
  type Message,
  MessageType,
} from '../../../../src/etcd/protobuf/schema.ts';
import { listenOnLoopback } from '../../free-ports.ts';
import { until } from '../../wait.ts';

/** A span, with attributes as text. */
export type ToldSpan = {
  readonly name: string;
  readonly traceId: string;
  readonly id: string;
  readonly parentId: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The attributes of the process that exported the span. */
  readonly resource: Readonly<Record<string, string>>;
  readonly isError: boolean;
};

const text = (number: number, name: string): Field => field(number, name, Kind.String);
const bytes = (number: number, name: string): Field => field(number, name, Kind.Bytes);
const list = (number: number, name: string, message: MessageType): Field =>
  field(number, name, Kind.Message, { message, isRepeated: true });
const one = (number: number, name: string, message: MessageType): Field =>
  field(number, name, Kind.Message, { message });

/** Declares an OTLP message with only the fields that the tests check. */
function type(name: string, fields: readonly Field[]): MessageType<Message> {
  const zeros = (): Message =>
    Object.fromEntries(fields.map((each) => [each.name, each.isRepeated ? [] : undefined]));
  return new MessageType(name, zeros, () => fields);
}

const AnyValue = type('AnyValue', [text(1, 'text'), field(3, 'number', Kind.Int64Number)]);
const KeyValue = type('KeyValue', [text(1, 'key'), one(2, 'value', AnyValue)]);
const Status = type('Status', [field(3, 'code', Kind.Int32)]);
const Span = type('Span', [
  ...[bytes(1, 'traceId'), bytes(2, 'id'), bytes(4, 'parentId'), text(5, 'name')],
  ...[list(9, 'attributes', KeyValue), one(15, 'status', Status)],
]);
const ScopeSpans = type('ScopeSpans', [list(2, 'spans', Span)]);
const Resource = type('Resource', [list(1, 'attributes', KeyValue)]);
const ResourceSpans = type('ResourceSpans', [
  one(1, 'resource', Resource),
  list(2, 'scopes', ScopeSpans),
]);
const Request = type('ExportTraceServiceRequest', [list(1, 'resources', ResourceSpans)]);

const PREFIX_BYTES = 5;

/** Starts a collector. @returns its port, and a function that waits for a number of spans */
export async function startCollector(t: Test, listenPort = 0) {
  const spans: ToldSpan[] = [];
  const server = createServer();
  server.on('stream', async (stream, headers) => {
    const path = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
    t.equal(headers[':path'], path);
    const parts: Buffer[] = [];
    for await (const part of stream) parts.push(part);
    const body = Buffer.concat(parts);
    t.equal(body.readUInt32BE(1), body.length - PREFIX_BYTES);
    spans.push(...readSpans(body.subarray(PREFIX_BYTES)));
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(Buffer.alloc(PREFIX_BYTES));
  });
  const port = await listenOnLoopback(t, server, listenPort);
  return { port, until: (count: number) => until(() => spans.length >= count && spans) };
}

function readSpans(message: Buffer): ToldSpan[] {
  const { resources } = decode(Request, message, 0, message.length);
  return (resources as Message[]).flatMap(({ resource, scopes }) =>
    (scopes as Message[]).flatMap(({ spans }) =>
      (spans as Message[]).map((span) => ({
        name: String(span.name),
        traceId: hexOf(span.traceId),
        id: hexOf(span.id),
        parentId: hexOf(span.parentId),
        attributes: textsOf((span as Message).attributes),
        resource: textsOf((resource as Message).attributes),
        isError: (span.status as Message | undefined)?.code === 2,
      })),
    ),
  );
}

function hexOf(value: unknown): string {
  return value === undefined ? '' : (value as Buffer).toString('hex');
}

function textsOf(attributes: unknown): Record<string, string> {
  return Object.fromEntries(
    (attributes as Message[]).map(({ key, value }) => {
      const { text, number } = (value ?? {}) as Message;
      return [String(key), String(text ?? number)];
    }),
  );
}
