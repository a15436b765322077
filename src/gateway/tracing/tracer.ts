/**
 * Creates OpenTelemetry spans as etcd's gRPC server does: one per call, whose parent is the
 * client's `traceparent` if present, and a child span for the request. This module is loaded only
 * when tracing is enabled.
 *
 * Sampling follows the client's decision. Calls without one are sampled at the configured rate.
 */

import {
  type Context,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace as traceApi,
} from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  AlwaysOffSampler,
  BatchSpanProcessor,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { GrpcCode } from '../../../include/gateway.ts';
import type { Log } from '../../../include/log.ts';
import { SAMPLES_MAX, type Tracing } from '../../../include/tracing.ts';
import type { Clock } from '../../base/clock.ts';
import type { Call } from '../calls/call.ts';
import type { CallSpan, TraceCall } from '../calls/call-span.ts';
import { OtlpExporter } from './otlp-exporter.ts';
import { requestSpanOf } from './request-span.ts';

/** Status codes that indicate a server error. */
const FAULTS: readonly GrpcCode[] = [
  ...[GrpcCode.Unknown, GrpcCode.DeadlineExceeded, GrpcCode.Unimplemented],
  ...[GrpcCode.Internal, GrpcCode.Unavailable, GrpcCode.DataLoss],
];

const HEADERS = {
  get: (call: Pick<Call, 'metadata'>, name: string) => call.metadata(name),
  keys: () => ['traceparent', 'tracestate'],
};

/** Traces calls and exports the spans to a collector. */
export type Tracer = {
  readonly traceCall: TraceCall;
  /** Flushes the remaining spans. Resolves whether or not the export succeeds. */
  readonly close: () => Promise<void>;
};

/** Starts a tracer. */
export function openTracer(tracing: Tracing, clock: Pick<Clock, 'nowMs'>, log: Log): Tracer {
  const { address, serviceName, instanceId, samplesPerMillion } = tracing;
  const share = samplesPerMillion / SAMPLES_MAX;
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      'service.name': serviceName,
      ...(instanceId === '' ? {} : { 'service.instance.id': instanceId }),
    }),
    sampler: new ParentBasedSampler({
      root: share === 0 ? new AlwaysOffSampler() : new TraceIdRatioBasedSampler(share),
    }),
    spanProcessors: [new BatchSpanProcessor({ exporter: new OtlpExporter(address, clock, log) })],
  });
  const tracer = provider.getTracer('kvorum');
  const propagator = new W3CTraceContextPropagator();
  log.info('requests are traced', { collector: address, samplesPerMillion });
  return {
    traceCall: ({ service, name }, call) => {
      if (share === 0 && call.metadata('traceparent') === undefined) return undefined;
      const parent = propagator.extract(ROOT_CONTEXT, call, HEADERS);
      const attributes = {
        'rpc.system': 'grpc',
        'rpc.service': service,
        'rpc.method': name,
        'client.address': call.origin,
      };
      const options = { kind: SpanKind.SERVER, attributes };
      const span = tracer.startSpan(`${service}/${name}`, options, parent);
      if (!span.isRecording()) return undefined;
      const within = traceApi.setSpan(parent, span);
      return spanOf(span, (request) => begin(name, request, within));
    },
    close: () => provider.shutdown().catch(() => {}),
  };

  function begin(method: string, request: unknown, within: Context): Span | undefined {
    const facts = requestSpanOf(method, request);
    if (facts === undefined) return undefined;
    return tracer.startSpan(facts.name, { attributes: facts.attributes }, within);
  }
}

function spanOf(span: Span, begin: (request: unknown) => Span | undefined): CallSpan {
  let inner: Span | undefined;
  return {
    onRequest: (request) => {
      inner ??= begin(request);
    },
    onEnd: (code) => {
      inner?.end();
      span.setAttribute('rpc.grpc.status_code', code);
      if (FAULTS.includes(code)) span.setStatus({ code: SpanStatusCode.ERROR });
      span.end();
    },
  };
}
