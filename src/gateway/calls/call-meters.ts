/**
 * Call metrics, named as in go-grpc-prometheus, which etcd uses. JSON gateway calls are counted
 * too, because etcd's JSON gateway is a client of its gRPC server.
 */

import { GrpcCode } from '../../../include/gateway.ts';
import {
  type MetricFamily,
  type MetricLabel,
  REQUEST_SECONDS_BOUNDS,
} from '../../../include/metrics.ts';
import type { Clock } from '../../base/clock.ts';
import { counter, Histogram, histogram } from '../../base/metrics.ts';
import type { Method } from '../../etcd/protobuf/schema.ts';
import { SharedCounters, singleThreadSlot } from '../threads/shared-counters.ts';
import { ClientVersions } from './client-versions.ts';

/** The label of each status code, by number, as grpc-go spells it. */
const CODE_LABELS: readonly MetricLabel[] = Object.keys(GrpcCode).map((name) => [
  'grpc_code',
  name === 'Ok' ? 'OK' : name,
]);

/** Counts the calls of one method. */
export class CallMeter {
  readonly labels: readonly MetricLabel[];
  receivedCount = 0;
  sentCount = 0;
  startedCount = 0;
  readonly handledCounts = new Float64Array(CODE_LABELS.length);
  readonly durations = new Histogram(REQUEST_SECONDS_BOUNDS);
  /** Whether the method has one request and one response. */
  readonly isUnary: boolean;
  /** Whether its calls count towards UNARY_CALLS_MAX. */
  isLimited: boolean;
  readonly #meters: CallMeters;

  constructor(method: Method, meters: CallMeters) {
    this.labels = [
      ['grpc_method', method.name],
      ['grpc_service', method.service],
      ['grpc_type', typeOf(method)],
    ];
    this.isUnary = !method.streamsRequests && !method.streamsResponses;
    this.isLimited = this.isUnary;
    this.#meters = meters;
  }

  /**
   * Records the start of a call. Returns the start time to pass to `handled`.
   * @param clientVersion the version that the client reports
   */
  started(clientVersion: string | undefined): number {
    this.startedCount += 1;
    this.#meters.clients.count(clientVersion, this.isUnary);
    if (this.isLimited) this.#meters.counts.callCount += 1;
    return this.#meters.clock.nowMs();
  }

  /** Records the end of a call. */
  handled(code: GrpcCode, startedMs: number): void {
    this.handledCounts[code]! += 1;
    if (this.isLimited) this.#meters.counts.callCount -= 1;
    this.durations.observe((this.#meters.clock.nowMs() - startedMs) / 1_000);
  }
}

/** Counts the calls of all methods. */
export class CallMeters {
  readonly clock: Pick<Clock, 'nowMs'>;
  /** Counts unary calls in flight across threads. */
  readonly counts: SharedCounters;
  readonly clients = new ClientVersions();
  readonly #meters: CallMeter[] = [];

  constructor(clock: Pick<Clock, 'nowMs'>, counts = new SharedCounters(singleThreadSlot())) {
    this.clock = clock;
    this.counts = counts;
  }

  /** Adds and returns a meter for a method. */
  add(method: Method): CallMeter {
    const meter = new CallMeter(method, this);
    this.#meters.push(meter);
    return meter;
  }

  /** Returns all call metrics. Per-method series exist before the first call. */
  families(): MetricFamily[] {
    const each = (count: (meter: CallMeter) => number) =>
      this.#meters.map((meter) => ({ labels: meter.labels, value: count(meter) }));
    return [
      this.clients.family(),
      counter(
        'grpc_server_started_total',
        'RPCs started on the server.',
        each((meter) => meter.startedCount),
      ),
      counter(
        'grpc_server_handled_total',
        'RPCs completed on the server, by gRPC status code.',
        this.#meters.flatMap(({ labels, handledCounts }) =>
          CODE_LABELS.map((label, code) => ({
            labels: [label, ...labels],
            value: handledCounts[code]!,
          })),
        ),
      ),
      counter(
        'grpc_server_msg_received_total',
        'gRPC messages received from clients.',
        each((meter) => meter.receivedCount),
      ),
      counter(
        'grpc_server_msg_sent_total',
        'gRPC messages sent to clients.',
        each((meter) => meter.sentCount),
      ),
      histogram(
        'grpc_server_handling_seconds',
        'RPC latency in seconds, from the start of a call to its end. Omits Lock and Campaign.',
        REQUEST_SECONDS_BOUNDS,
        // Those two wait for other clients by design, and would fire etcd's slow request alert.
        this.#meters
          .filter(({ isUnary, isLimited }) => !isUnary || isLimited)
          .map(({ labels, durations }) => durations.sample(labels)),
      ),
    ];
  }
}

function typeOf({ streamsRequests, streamsResponses }: Method): string {
  if (streamsRequests) return streamsResponses ? 'bidi_stream' : 'client_stream';
  return streamsResponses ? 'server_stream' : 'unary';
}
