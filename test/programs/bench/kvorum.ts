/** Runs kvorum nodes with default settings and polls them over the native protocol. */

import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { KUBERNETES_LEASES_PREFIX } from '../../../include/fairness.ts';
import { FROM_KEY } from '../../../include/kvstore.ts';
import { NO_NODE, Role } from '../../../include/node.ts';
import {
  FRAME_HEADER_BYTES,
  FRAME_LENGTH_BYTES,
  FrameType,
  type Reply,
  type Request,
} from '../../../include/rpc.ts';
import { decodeError } from '../../../src/rpc/codecs/connection.ts';
import { decodeReply } from '../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { NODE_FLAGS } from '../../../src/server/threads/v8-tuning.ts';
import { framesOf, helloFrame } from './kvorum-frames.ts';
import { plainRange } from './kvorum-wire.ts';
import {
  COUNT_TIMEOUT_MS,
  type Command,
  compaction,
  dataPath,
  type Layout,
  STATE_TIMEOUT_MS,
  type System,
} from './system.ts';
import type { SystemName } from './wires.ts';

const MAIN = new URL('../../../src/main.ts', import.meta.url).pathname;

const TYPE_OFFSET = 4;

/** How the nodes are started. */
export type KvorumOptions = {
  readonly name: SystemName;
  /** The packaged binary, or undefined to run src/main.ts with node. */
  readonly binary: string | undefined;
  /** Where each node writes a CPU profile when it stops, or undefined for no profiles. */
  readonly profileDirectory: string | undefined;
  /** Whether the nodes serve etcd's API. */
  readonly hasGateways: boolean;
};

/** Returns the benchmark's adapter for kvorum. */
export function createKvorum(options: KvorumOptions): System {
  return {
    name: options.name,

    prepare: (layout) => {
      const lines = layout.clientPorts.map((port, slot) => {
        const gateway = options.hasGateways ? ` client=${layout.peerPorts[slot]}` : '';
        return `${slot} 127.0.0.1 ${port}${gateway}\n`;
      });
      writeFileSync(confPath(layout), lines.join(''));
    },

    etcdPorts: ({ peerPorts }) => peerPorts,

    command: (layout, slot) => {
      const identity = ['--id', String(slot), '--conf', confPath(layout)];
      const data = ['--data-dir', dataPath(layout, slot)];
      // As under `kvorum etcd`. A baseline may not know the flag.
      const protect =
        options.name === 'kvorum' ? ['--protected-prefixes', KUBERNETES_LEASES_PREFIX] : [];
      return command(
        options,
        ['serve', ...identity, ...data, ...protect],
        profileFlags(options, slot),
      );
    },

    compact: (layout, slot, revision) => {
      const words = ['--endpoints', endpointOf(layout, slot), ...compaction(revision)];
      return command(options, words, []);
    },

    state: async (port) => {
      const { body: status } = await ask(port, { type: FrameType.Status });
      return {
        isLeader: status.role === Role.Leader,
        hasLeader: status.leader !== NO_NODE,
        appliedIndex: status.appliedIndex,
      };
    },

    countKeys: async (port) => {
      const range = { ...plainRange(FROM_KEY), rangeEnd: FROM_KEY, countOnly: true };
      const request = { type: FrameType.Range, body: range } as const;
      const { body: answer } = await ask(port, request, COUNT_TIMEOUT_MS);
      return answer.count;
    },
  };
}

/** Returns the path of a cluster's nodes.conf. */
export function confPath(layout: Layout): string {
  return join(layout.directory, 'nodes.conf');
}

function endpointOf(layout: Layout, slot: number): string {
  return `127.0.0.1:${layout.clientPorts[slot]}`;
}

/**
 * Returns the command that runs kvorum with these arguments.
 *
 * @param nodeFlags flags for node; unused if a binary is run
 */
export function command(
  { binary }: Pick<KvorumOptions, 'binary'>,
  args: string[],
  nodeFlags: string[],
): Command {
  if (binary !== undefined) return { file: binary, args, env: {} };
  return { file: process.execPath, args: [...NODE_FLAGS, ...nodeFlags, MAIN, ...args], env: {} };
}

function profileFlags(options: KvorumOptions, slot: number): string[] {
  if (options.profileDirectory === undefined) return [];
  const name = `--cpu-prof-name=n${slot}.cpuprofile`;
  return ['--cpu-prof', `--cpu-prof-dir=${options.profileDirectory}`, name];
}

/** Sends one request on a new connection. */
function ask<R extends Extract<Request, { type: Reply['type'] }>>(
  port: number,
  request: R,
  timeoutMs = STATE_TIMEOUT_MS,
): Promise<Extract<Reply, { type: R['type'] }>> {
  const asked = framesOf((writer) => writeRequest(writer, 1, request));
  const type: R['type'] = request.type;
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true }, () => {
      socket.write(Buffer.concat([helloFrame(), asked]));
    });
    let bytes: Buffer = Buffer.alloc(0);
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no answer in time')));
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('kvorum closed the connection')));
    socket.on('data', (chunk) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= FRAME_HEADER_BYTES) {
        const end = FRAME_LENGTH_BYTES + bytes.readUInt32BE(0);
        if (end > bytes.length) return;
        const frameType = bytes[TYPE_OFFSET];
        try {
          if (frameType === FrameType.Reply) {
            resolve(decodeReply(type, bytes, FRAME_HEADER_BYTES, end));
          } else if (frameType === FrameType.Error)
            reject(decodeError(bytes, FRAME_HEADER_BYTES, end));
        } catch (error) {
          reject(error);
        }
        if (frameType !== FrameType.Hello) socket.destroy();
        bytes = bytes.subarray(end);
      }
    });
  });
}
