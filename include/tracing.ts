/**
 * OpenTelemetry distributed tracing of gateway requests: the collector and sampling settings. The
 * spans match etcd's; see docs/operate/monitoring.md.
 */

/** Tracing settings. */
export type Tracing = {
  /** The `host:port` of the collector, which must accept OTLP over gRPC. */
  readonly address: string;
  /** The service name, shared by all members. */
  readonly serviceName: string;
  /** This member's service instance id; empty for none. */
  readonly instanceId: string;
  /**
   * Spans sampled per million requests that have no parent trace. Other requests follow the
   * client's sampling decision.
   */
  readonly samplesPerMillion: number;
};

/** The maximum for `samplesPerMillion`, which samples every request. */
export const SAMPLES_MAX = 1_000_000;

/** The default collector address. */
export const COLLECTOR_ADDRESS = 'localhost:4317';

/** Timeout for sending spans to the collector, in milliseconds. */
export const COLLECTOR_TIMEOUT_MS = 10_000;

/** Minimum milliseconds between log lines about failed exports to the collector. */
export const COLLECTOR_LOG_MS = 60_000;
