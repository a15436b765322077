/** Checks the options of `createNode`. A misspelled one could leave a node without TLS. */

import type { ClusterMember, CreateNodeOptions } from '../../include/embed.ts';
import type { TlsNodeSettings, TlsPeerSettings, TlsServerSettings } from '../../include/tls.ts';
import { checkFields, type Fields, TYPES } from '../client/requests/argument-checks.ts';

const { array, boolean, number, object, string } = TYPES;

const NODE_FIELDS: Record<keyof CreateNodeOptions, Fields[string]> = {
  cluster: {
    expected: 'a string or an array',
    accepts: (value) => string.accepts(value) || array.accepts(value),
  },
  id: number,
  dataDir: string,
  heartbeatMs: number,
  electionMs: number,
  reads: string,
  tls: object,
  servesClientPort: boolean,
  log: object,
  onFatal: TYPES.function,
};

const MEMBER_FIELDS: Fields<ClusterMember> = {
  id: number,
  address: string,
  port: number,
  role: string,
  clientPort: number,
  zone: string,
  leaderPriority: number,
};

const TLS_FIELDS: Fields<TlsNodeSettings> = {
  client: object,
  peer: object,
  isPlainAllowed: boolean,
};

const SERVER_FIELDS: Fields<TlsServerSettings> = {
  certFile: string,
  keyFile: string,
  clientCertFile: string,
  clientKeyFile: string,
  trustedCaFile: string,
  origins: object,
  crlFile: string,
  clientCertificates: string,
  allowedCommonNames: array,
  allowedHostnames: array,
  minVersion: string,
  maxVersion: string,
  cipherSuites: array,
};

const PEER_FIELDS: Fields<TlsPeerSettings> = {
  ...SERVER_FIELDS,
  skipNameCheck: boolean,
  skipVerify: boolean,
  isOutgoingOnly: boolean,
};

/** @throws KvorumError FrameMalformed for an unknown option or a wrong type */
export function checkNodeOptions(options: CreateNodeOptions): void {
  const path = 'createNode: options';
  checkFields(path, options, NODE_FIELDS);
  const { cluster, tls } = options;
  for (const [at, member] of (Array.isArray(cluster) ? cluster : []).entries()) {
    checkFields(`${path}.cluster[${at}]`, member, MEMBER_FIELDS);
  }
  checkFields(`${path}.tls`, tls ?? {}, TLS_FIELDS);
  checkFields(`${path}.tls.client`, tls?.client ?? {}, SERVER_FIELDS);
  checkFields(`${path}.tls.peer`, tls?.peer ?? {}, PEER_FIELDS);
}
