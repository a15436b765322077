/**
 * TLS and mTLS for all ports: settings, limits, and the names in a verified certificate.
 *
 * TLS wraps accepted and outgoing connections; the protocol inside is the same as in plaintext.
 * Files are PEM and are reloaded when they change. A new certificate, CA or revocation list (CRL)
 * applies from the next handshake. An invalid file is rejected and the previous one stays in use.
 *
 * Native clients and peers share one port. A peer identifies itself by sending PEER_SERVER_NAME as
 * the server name (SNI), which selects the peer settings, certificate and CA.
 */

/** TLS handshake timeout in milliseconds, including the wait for the first byte. */
export const TLS_HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * Maximum concurrent handshakes per port; a further one evicts the oldest. A legitimate handshake
 * completes in milliseconds, so a flood of idle connections evicts only its own.
 */
export const TLS_HANDSHAKES_MAX = 1_000;

/**
 * Maximum TLS handshakes that a port starts or finishes per event-loop iteration. Each takes one or
 * two milliseconds of CPU time, during which established connections wait.
 */
export const TLS_HANDSHAKE_STEPS_MAX = 4;

/** Milliseconds between checks for changed TLS files. */
export const TLS_RELOAD_MS = 1_000;

/** Maximum bytes of a CRL file, about 350,000 entries. Parsing takes 15 times as much memory. */
export const CRL_FILE_BYTES_MAX = 16 * 1024 * 1024;

/** The server name (SNI) that a peer sends to select the peer TLS settings. */
export const PEER_SERVER_NAME = 'peer.kvorum.internal';

/** The supported TLS versions, by etcd's names. */
export const TLS_VERSIONS = ['TLS1.2', 'TLS1.3'] as const;
/** One of TLS_VERSIONS. */
export type TlsVersion = (typeof TLS_VERSIONS)[number];

/** A port's policy for client certificates. */
export const ClientCertificates = {
  /** Client certificates are not requested. */
  Ignored: 'ignored',
  /** A client certificate is optional, but an invalid one is rejected. */
  Asked: 'asked',
  /** A valid client certificate is required (mTLS). */
  Demanded: 'demanded',
} as const;
/** One of the values of ClientCertificates. */
export type ClientCertificates = (typeof ClientCertificates)[keyof typeof ClientCertificates];

/** TLS versions and cipher suites, for both accepted and outgoing connections. */
export type TlsProtocol = {
  /** Default: TLS1.2. TLS 1.3 is used if the other side supports it. */
  readonly minVersion?: TlsVersion | undefined;
  /** Default: TLS1.3. */
  readonly maxVersion?: TlsVersion | undefined;
  /**
   * Cipher suites by their etcd and Go names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. The
   * TLS 1.3 suites are always enabled. If empty or omitted, secure defaults are used.
   */
  readonly cipherSuites?: readonly string[] | undefined;
};

/** TLS settings of a listening port. */
export type TlsServerSettings = TlsProtocol & {
  /** The server certificate, followed by any intermediate certificates. */
  readonly certFile: string;
  readonly keyFile: string;
  /** The certificate presented when dialing other members. Default: certFile and keyFile. */
  readonly clientCertFile?: string | undefined;
  readonly clientKeyFile?: string | undefined;
  /** CA bundle used to verify the other side's certificate. Default: the system's CAs. */
  readonly trustedCaFile?: string | undefined;
  /** The setting that each file came from, for error messages. Default: etcd's flag. */
  readonly origins?:
    | { readonly [File in 'certFile' | 'keyFile' | 'trustedCaFile' | 'crlFile']?: string }
    | undefined;
  /** CRLs of any CAs. Listed certificates are rejected, and their open connections are closed. */
  readonly crlFile?: string | undefined;
  /** The client certificate policy. Default: Ignored. */
  readonly clientCertificates?: ClientCertificates | undefined;
  /** If not empty, a client certificate's common name must be one of these. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** If not empty, a client certificate must be valid for one of these host names. */
  readonly allowedHostnames?: readonly string[] | undefined;
};

/** TLS settings for outgoing connections: the client library's `tls` option. */
export type TlsClientSettings = TlsProtocol & {
  /** CA bundle used to verify the server's certificate. Default: the system's CAs. */
  readonly trustedCaFile?: string | undefined;
  /** The client certificate, presented if the server requests one. Requires `keyFile`. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly crlFile?: string | undefined;
  /** The name that the server's certificate must be valid for. Default: the dialed host. */
  readonly serverName?: string | undefined;
  /** Accept any server certificate. This protects only against passive eavesdropping. */
  readonly skipVerify?: boolean | undefined;
};

/** TLS between members. The allowed names apply to accepted and to dialled peers. */
export type TlsPeerSettings = TlsServerSettings & {
  /** Do not check that a member's certificate is valid for its address. */
  readonly skipNameCheck?: boolean | undefined;
  /** Do not verify peer certificates. For self-signed certificates (--peer-auto-tls). */
  readonly skipVerify?: boolean | undefined;
  /** The member listens for peers in plaintext, and uses TLS only to dial `https` peer URLs. */
  readonly isOutgoingOnly?: boolean | undefined;
};

/** A node's TLS settings. Connections whose settings are omitted use plaintext. */
export type TlsNodeSettings = {
  /** Settings for native and gateway clients. */
  readonly client?: TlsServerSettings | undefined;
  readonly peer?: TlsPeerSettings | undefined;
  /**
   * Also accept plaintext connections, and fall back to plaintext when dialing peers. Use this
   * while migrating a cluster to or from TLS, node by node.
   */
  readonly isPlainAllowed?: boolean | undefined;
};

/** The names in a verified certificate. */
export type CertificateNames = {
  /** CN of the subject; empty for none. */
  readonly commonName: string;
  /** Subject alternative names: host names, which may start with `*.`, and IP addresses. */
  readonly hostnames: readonly string[];
  readonly addresses: readonly string[];
  /** Hexadecimal, upper case. */
  readonly serialNumber: string;
};

/**
 * Bytes that a TLS connection encrypts at a time: one record, which fits the smallest buffer that
 * Node.js keeps for the connection. More waits in the queues that the budget counts.
 */
export const TLS_WRITE_BYTES_MAX = 16_000;

/** Bytes that a connection with large responses encrypts at a time, which saves system calls. */
export const TLS_BULK_WRITE_BYTES_MAX: number = 128 * 1024;

/** Connections per thread that may do so. Each keeps up to twice those bytes until it closes. */
export const TLS_BULK_CONNECTIONS_MAX = 16;
