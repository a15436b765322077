/** Real S3 servers, on loopback and without telemetry. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { nextPoll } from '../wait.ts';

/** The keys of a server's only user. */
export const KEYS = {
  AWS_ACCESS_KEY_ID: 'kvorum-test',
  AWS_SECRET_ACCESS_KEY: 'a-secret-of-the-test',
};

const WEED_PORTS = ['s3', 'master', 'volume', 'filer'].flatMap((service) => [
  `${service}.port`,
  `${service}.port.grpc`,
]);

/** The arguments and variables of each program. The first port is that of S3. */
const PROGRAMS = {
  minio: (data: string, [port, consolePort]: number[]) => ({
    args: [`--address=127.0.0.1:${port}`, `--console-address=127.0.0.1:${consolePort}`, data],
    env: {
      MINIO_ROOT_USER: KEYS.AWS_ACCESS_KEY_ID,
      MINIO_ROOT_PASSWORD: KEYS.AWS_SECRET_ACCESS_KEY,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
      MINIO_CALLHOME_ENABLE: 'off',
    },
  }),
  weed: (data: string, ports: number[]) => ({
    args: [
      ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-master.peers=none'],
      ...['-s3', '-s3.ip.bind=127.0.0.1', '-s3.port.iceberg=0', `-dir=${data}`],
      ...['-volume.max=100', '-volume.minFreeSpace=0', '-master.volumeSizeLimitMB=256'],
      ...['s3', 'filer'].map((service) => `-${service}.localSocket=${service}.sock`),
      ...WEED_PORTS.map((flag, slot) => `-${flag}=${ports[slot]}`),
    ],
    env: KEYS,
  }),
};

export type S3Program = keyof typeof PROGRAMS;

/** Prepares a server whose data is in `home`, and survives a kill. */
export async function createS3Server(program: S3Program, home: string) {
  const ports = await freePorts(WEED_PORTS.length);
  const data = join(home, 's3');
  fs.mkdirSync(data);
  const { args, env } = PROGRAMS[program](data, ports);
  const origin = `http://127.0.0.1:${ports[0]}`;
  const admin = new S3({
    endpoint: origin,
    region: 'us-east-1',
    requestHandler: { socketTimeout: 120_000 },
    defaultsMode: 'standard',
    credentials: {
      accessKeyId: KEYS.AWS_ACCESS_KEY_ID,
      secretAccessKey: KEYS.AWS_SECRET_ACCESS_KEY,
    },
  });
  const probe = async (): Promise<unknown> => {
    await admin.createBucket({ Bucket: 'probe' }).catch(() => {});
    return admin.putObject({ Bucket: 'probe', Key: 'ready', Body: 'ready' }).catch(() => {});
  };
  let child: Child | undefined;
  let isReady = false;
  process.on('exit', () => child?.kill('SIGKILL'));
  return {
    port: ports[0]!,
    origin,
    admin,
    isReady: (): boolean => isReady,
    /** Resolves once the server accepts writes. */
    async start(): Promise<void> {
      const inherited = { PATH: process.env.PATH, HOME: home, TMPDIR: home, ...env };
      child = new Child([program, 'server', ...args], { cwd: home, inherited });
      await child.until(probe, { what: 'a first write', pause: nextPoll });
      isReady = true;
    },
    async kill(): Promise<void> {
      isReady = false;
      await child?.stop('SIGKILL');
      // SeaweedFS has no flag for the paths of these sockets.
      const sockets = fs.globSync(`/tmp/seaweedfs-*-grpc-{${ports.join()}}.sock`);
      for (const path of sockets) fs.rmSync(path, { force: true });
    },
  };
}
