/**
 * TLS on every port: settings, limits, and what a connection knows of the other side's certificate.
 *
 * A port wraps what it accepts, a client what it opens; what travels inside is the same with and
 * without. Files are PEM. They are read again when they change: a new certificate, CA or revocation
 * list serves the next handshake, and a broken one is refused while the old one goes on.
 *
 * Native clients and peers arrive at one port. A peer says so by the server name that it asks for,
 * PEER_SERVER_NAME, and gets the settings, certificate and CA of peers.
 */

/** Milliseconds that a handshake may take, from the first byte that is waited for. */
export const TLS_HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * Most handshakes under way at a port; with a further one the oldest is cut. An honest one is done
 * in milliseconds, so that a flood of silent ones drives out its own.
 */
export const TLS_HANDSHAKES_MAX = 1_000;

/** Milliseconds between two looks at whether a file has changed. */
export const TLS_RELOAD_MS = 1_000;

/** Most bytes of a file with certificates, a key or a revocation list. */
export const TLS_FILE_BYTES_MAX = 64 * 1024 * 1024;

/** The server name by which a peer asks for the settings of peers. */
export const PEER_SERVER_NAME = 'peer.kvorum.internal';

/** Versions of TLS, by etcd's names; older ones are not spoken. */
export const TLS_VERSIONS = ['TLS1.2', 'TLS1.3'] as const;
/** One of TLS_VERSIONS. */
export type TlsVersion = (typeof TLS_VERSIONS)[number];

/** What a port wants of its clients' certificates. */
export const ClientCertificates = {
  /** They are not asked for. */
  Ignored: 'ignored',
  /** Who has one shows it; one that does not hold is refused. */
  Asked: 'asked',
  /** Nobody comes in without. */
  Demanded: 'demanded',
} as const;
/** One of the values of ClientCertificates. */
export type ClientCertificates = (typeof ClientCertificates)[keyof typeof ClientCertificates];

/** What is spoken; the same at a port and on the way out. */
export type TlsProtocol = {
  /** TLS1.2 when left out; whoever knows TLS 1.3 gets it. */
  readonly minVersion?: TlsVersion | undefined;
  /** TLS1.3 when left out. */
  readonly maxVersion?: TlsVersion | undefined;
  /**
   * By the names that etcd and Go have for them, `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`; those of
   * TLS 1.3 are always there. A safe choice when empty or left out.
   */
  readonly cipherSuites?: readonly string[] | undefined;
};

/** A port with TLS. */
export type TlsServerSettings = TlsProtocol & {
  /** The certificate shown, and those between it and its CA. */
  readonly certFile: string;
  readonly keyFile: string;
  /** Shown to members that are dialled; certFile and keyFile when left out. */
  readonly clientCertFile?: string | undefined;
  readonly clientKeyFile?: string | undefined;
  /** Who may have signed certificates of the other side; the system's list when left out. */
  readonly trustedCaFile?: string | undefined;
  /** Revocation lists, of any CAs: who is on one is refused, and cut when it is put there. */
  readonly crlFile?: string | undefined;
  /** Ignored when left out. */
  readonly clientCertificates?: ClientCertificates | undefined;
  /** If any, a client's common name is one of them. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** If any, a client's certificate is valid for one of them. */
  readonly allowedHostnames?: readonly string[] | undefined;
};

/** The way out with TLS: what the client library takes as `tls`. */
export type TlsClientSettings = TlsProtocol & {
  /** Who may have signed the server's certificate; the system's list when left out. */
  readonly trustedCaFile?: string | undefined;
  /** The certificate shown when one is asked for; with its key. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly crlFile?: string | undefined;
  /** The name that the server's certificate must be valid for; the one dialled when left out. */
  readonly serverName?: string | undefined;
  /** Believes any certificate: what is sent is secret to listeners only. */
  readonly skipVerify?: boolean | undefined;
};

/** TLS between members. The allowed names apply to accepted and to dialled peers. */
export type TlsPeerSettings = TlsServerSettings & {
  /** A member's certificate need not be valid for the address it is known at. */
  readonly skipNameCheck?: boolean | undefined;
  /** Nobody is verified: certificates that each member made for itself (--peer-auto-tls). */
  readonly skipVerify?: boolean | undefined;
};

/** TLS of a node: what is left out is plain. */
export type TlsNodeSettings = {
  /** For clients, native and the gateway's. */
  readonly client?: TlsServerSettings | undefined;
  readonly peer?: TlsPeerSettings | undefined;
  /**
   * Ports take plain connections too, and peers are dialled by TLS first, then plain: for the time
   * in which a cluster changes from one to the other, node by node.
   */
  readonly isPlainAllowed?: boolean | undefined;
};

/** Whom a certificate names that was verified. */
export type CertificateNames = {
  /** CN of the subject; empty for none. */
  readonly commonName: string;
  /** Subject alternative names: host names, `*.` in front of some, and IP addresses. */
  readonly hostnames: readonly string[];
  readonly addresses: readonly string[];
  /** Hexadecimal, upper case. */
  readonly serialNumber: string;
};
