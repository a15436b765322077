/** Resolves a pod's specification as the kubelet does: its variables, arguments and volumes. */

import { chmodSync, chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ask } from '../conformance/api-server.ts';
import type { Mount } from './container.ts';

/** The API path of the namespace whose pods run. */
export const CORE = '/api/v1/namespaces/default';

/** An HTTP probe. */
export type Probe = {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
};

type Variable = {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly name: string; readonly key: string };
  };
};

type Volume = {
  readonly name: string;
  readonly emptyDir?: object;
  readonly configMap?: { readonly name: string; readonly defaultMode: number };
  readonly secret?: { readonly secretName: string; readonly defaultMode: number };
  readonly persistentVolumeClaim?: { readonly claimName: string };
};

/** The fields of a pod that the stand-in kubelet supports. */
export type Pod = {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: {
    readonly hostname?: string;
    readonly subdomain?: string;
    readonly restartPolicy: 'Always' | 'Never';
    readonly securityContext: Readonly<Record<'runAsUser' | 'runAsGroup' | 'fsGroup', number>>;
    readonly volumes: readonly Volume[];
    readonly containers: readonly [
      {
        readonly image: string;
        readonly args: readonly string[];
        readonly env: readonly Variable[];
        readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
        readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
      } & Partial<Readonly<Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe>>>,
    ];
  };
};

type Stored = {
  readonly metadata: { readonly uid: string };
  readonly data: Record<string, string>;
};

async function get(ask: Ask, path: string): Promise<Stored> {
  const { status, body } = await ask<Stored>('GET', `${CORE}/${path}`);
  if (status !== 200) throw new Error(`a pod refers to ${path}, which has status ${status}`);
  return body;
}

/** Returns the environment and the arguments of a pod's container, with `$(NAME)` expanded. */
export async function resolveCommand(ask: Ask, { metadata, spec }: Pod) {
  const environment: Record<string, string> = {};
  const expand = (text: string): string =>
    text.replaceAll(/\$\((\w+)\)/g, (all, name: string) => environment[name] ?? all);
  for (const { name, value, valueFrom: from } of spec.containers[0].env) {
    if (value !== undefined) environment[name] = expand(value);
    else if (from?.fieldRef?.fieldPath === 'metadata.name') environment[name] = metadata.name;
    else if (from?.secretKeyRef === undefined) throw new Error(`unsupported variable ${name}`);
    else {
      const { data } = await get(ask, `secrets/${from.secretKeyRef.name}`);
      environment[name] = atob(data[from.secretKeyRef.key]!);
    }
  }
  return { environment, args: spec.containers[0].args.map(expand) };
}

/** Creates a pod's volumes below `directory`. A claim's directory is named by the claim's uid. */
export function createVolumes(ask: Ask, pod: Pod, directory: string): Promise<Mount[]> {
  const { volumes, containers, securityContext } = pod.spec;
  const own = (path: string, mode: number): void => {
    chownSync(path, 0, securityContext.fsGroup);
    chmodSync(path, mode);
  };
  const create = async (volume: Volume): Promise<string> => {
    const { name, secret, configMap, persistentVolumeClaim: claim } = volume;
    const bound = claim && (await get(ask, `persistentvolumeclaims/${claim.claimName}`));
    const source = join(directory, bound?.metadata.uid ?? `${pod.metadata.uid}-${name}`);
    if (existsSync(source)) return source;
    mkdirSync(bound ? join(source, 'lost+found') : source, { recursive: true, mode: 0o700 });
    own(source, secret || configMap ? 0o750 : 0o2770);
    const path = secret ? `secrets/${secret.secretName}` : `configmaps/${configMap?.name}`;
    const mode = (secret ?? configMap)?.defaultMode;
    if (mode === undefined) return source;
    for (const [key, text] of Object.entries((await get(ask, path)).data)) {
      writeFileSync(join(source, key), secret ? Buffer.from(text, 'base64') : text);
      own(join(source, key), mode);
    }
    return source;
  };
  return Promise.all(
    containers[0].volumeMounts.map(async ({ name, mountPath: path }) => {
      return { source: await create(volumes.find((volume) => volume.name === name)!), path };
    }),
  );
}
