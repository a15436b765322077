/** HTTP/2 constants (RFC 9113) and the server's limits. */

/** The client connection preface. */
export const PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** Size of a frame header. */
export const FRAME_HEAD_BYTES = 9;

/** Maximum HTTP/2 frame payload: the protocol's default. A larger frame closes the connection. */
export const FRAME_BYTES_MAX = 16_384;

/** The protocol's initial flow-control window. */
export const WINDOW_BYTES_DEFAULT = 65_535;

/** The maximum flow-control window. */
export const WINDOW_BYTES_MAX = 0x7fff_ffff;

/** Receive window per stream. Most requests fit without a WINDOW_UPDATE. */
export const STREAM_WINDOW_BYTES = 1024 * 1024;

/** Receive window per connection. */
export const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;

/** Maximum compressed size of an HTTP/2 header block. A larger one closes the connection. */
export const HEADER_BLOCK_BYTES_MAX = 64 * 1024;

/** Maximum frames in an HTTP/2 header block. More close the connection. */
export const HEADER_BLOCK_FRAMES_MAX = 32;

/**
 * Socket backlog above which the server stops sending DATA. Other streams cannot pass these bytes,
 * so it is small, although larger writes would save some CPU time in lists.
 */
export const SOCKET_QUEUED_BYTES_MAX = 128 * 1024;

/**
 * Socket backlog above which the server stops reading. DATA alone stays below it, so a large
 * download on a slow link does not keep the client's requests out.
 */
export const SOCKET_PAUSE_BYTES = 2.5 * 1024 * 1024;

/** The period over which CONTROL_FRAMES_MAX and RAPID_RESETS_MAX are counted. */
export const FLOOD_WINDOW_MS = 10_000;

/**
 * Maximum frames per FLOOD_WINDOW_MS that carry no request (PING, SETTINGS, WINDOW_UPDATE, empty
 * DATA and so on), beyond those that responses account for. More close the connection.
 */
export const CONTROL_FRAMES_MAX = 50_000;

/**
 * Maximum rapid resets (CVE-2023-44487) per FLOOD_WINDOW_MS, beyond one per response frame. More
 * close the connection.
 */
export const RAPID_RESETS_MAX = 20_000;

/** A reset is rapid if its stream is younger than this. Real deadlines are longer. */
export const RAPID_RESET_MS = 5;

/** A discarded DATA frame of at least this size is the rest of a rejected upload, not a flood. */
export const UPLOAD_FRAME_BYTES_MIN = 1_024;

/** Frame types. */
export const H2Frame = {
  Data: 0,
  Headers: 1,
  Priority: 2,
  RstStream: 3,
  Settings: 4,
  PushPromise: 5,
  Ping: 6,
  GoAway: 7,
  WindowUpdate: 8,
  Continuation: 9,
} as const;

/** Frame flags. */
export const H2Flag = {
  Ack: 0x1,
  EndStream: 0x1,
  EndHeaders: 0x4,
  Padded: 0x8,
  Priority: 0x20,
} as const;

/** Settings. */
export const H2Setting = {
  HeaderTableSize: 1,
  EnablePush: 2,
  MaxConcurrentStreams: 3,
  InitialWindowSize: 4,
  MaxFrameSize: 5,
  MaxHeaderListSize: 6,
} as const;

/** Error codes. */
export const H2Error = {
  None: 0,
  Protocol: 1,
  Internal: 2,
  FlowControl: 3,
  StreamClosed: 5,
  FrameSize: 6,
  RefusedStream: 7,
  Cancel: 8,
  Compression: 9,
  EnhanceYourCalm: 11,
  InadequateSecurity: 12,
} as const;
/** One of the values of H2Error. */
export type H2Error = (typeof H2Error)[keyof typeof H2Error];

/** An error that closes the connection with a GOAWAY carrying this code and text. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly code: H2Error;

  constructor(code: H2Error, text: string) {
    super(text);
    this.code = code;
  }
}

/** Returns a padded frame's payload without the padding. @throws ConnectionError */
export function unpad(payload: Buffer): Buffer {
  const padBytes = payload[0] ?? payload.length;
  if (padBytes >= payload.length) throw new ConnectionError(H2Error.Protocol, 'padding');
  return payload.subarray(1, payload.length - padBytes);
}
