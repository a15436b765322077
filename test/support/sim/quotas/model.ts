/**
 * The model of quotas. It keeps no counters: it runs each write on a copy of all keys, and compares
 * the totals before and after. Keys are Latin-1 strings, and compares only test that a key exists.
 */

import {
  OpKind,
  type Quota,
  QuotaAction,
  type QuotaChange,
  type TxnOp,
} from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';

type Pairs = Map<string, { readonly sizeBytes: number; readonly lease: bigint }>;

/** What the model expects of a quota. */
export type ModelQuota = {
  readonly levels: Quota;
  readonly id: number;
  readonly isActive: boolean;
};

const text = (bytes: Buffer): string => bytes.toString('latin1');

export class QuotaModel {
  #pairs: Pairs = new Map();
  readonly quotas = new Map<string, ModelQuota>();
  /** The index of each lease's grant. */
  readonly leases = new Map<bigint, number>();

  usage(prefix: string, pairs = this.#pairs): { keys: number; bytes: number } {
    const usage = { keys: 0, bytes: 0 };
    for (const [key, { sizeBytes }] of pairs) {
      if (!key.startsWith(prefix)) continue;
      usage.keys += 1;
      usage.bytes += sizeBytes;
    }
    return usage;
  }

  /** Applies a write, or returns its error. */
  write(op: TxnOp): ErrorCode | 0 {
    const after = new Map(this.#pairs);
    const errorCode = this.#run(op, after);
    if (errorCode !== 0) return errorCode;
    for (const [prefix, { levels, isActive }] of this.quotas) {
      if (!isActive || levels.isLogOnly) continue;
      const [old, now] = [this.usage(prefix), this.usage(prefix, after)];
      const charged = this.usage(prefix, this.#withoutMarkerChanges(prefix, after));
      if (charged.keys > old.keys && now.keys > (levels.hardKeys || Infinity))
        return ErrorCode.QuotaExceeded;
      if (charged.bytes > old.bytes && now.bytes > (levels.hardBytes || Infinity))
        return ErrorCode.QuotaExceeded;
    }
    this.#pairs = after;
    return 0;
  }

  grant(id: bigint, index: number): ErrorCode | 0 {
    if (this.leases.has(id)) return ErrorCode.LeaseExists;
    this.leases.set(id, index);
    return 0;
  }

  revoke(id: bigint): ErrorCode | 0 {
    for (const [key, { lease }] of this.#pairs) if (lease === id) this.#pairs.delete(key);
    return this.leases.delete(id) ? 0 : ErrorCode.LeaseNotFound;
  }

  change(change: QuotaChange, index: number): ErrorCode | 0 {
    if (change.action === QuotaAction.DeleteQuota) {
      return this.quotas.delete(text(change.prefix)) ? 0 : ErrorCode.LimitNotFound;
    }
    if (change.action !== QuotaAction.SetQuota) return 0;
    const prefix = text(change.quota.prefix);
    const known = this.quotas.get(prefix) ?? { id: index, isActive: false };
    this.quotas.set(prefix, { ...known, levels: change.quota });
    return 0;
  }

  activate(id: number): 0 {
    for (const [prefix, quota] of this.quotas) {
      if (quota.id === id) this.quotas.set(prefix, { ...quota, isActive: true });
    }
    return 0;
  }

  /**
   * Takes back the changes of claims, except for growth that the quota does not admit, and the
   * deletions of jobs whose claims remain.
   */
  #withoutMarkerChanges(prefix: string, after: Pairs): Pairs {
    const pairs = new Map(after);
    for (const [key, old] of this.#pairs) {
      const claim = key.replace('a/jobs/', 'a/claims/');
      const isOrphaned = claim !== key && after.has(claim) && !after.has(key);
      if (isOrphaned && claim.startsWith(prefix)) pairs.set(key, old);
    }
    for (const key of new Set([...this.#pairs.keys(), ...after.keys()])) {
      if (!key.startsWith('a/claims/')) continue;
      const [old, sizeBytes] = [this.#pairs.get(key), after.get(key)?.sizeBytes ?? 0];
      const job = key.replace('claims', 'jobs');
      const isAdmitted =
        sizeBytes <= key.length + 17 && job.startsWith(prefix) && this.#pairs.has(job);
      if (!isAdmitted && sizeBytes > (old?.sizeBytes ?? 0)) continue;
      if (old === undefined) pairs.delete(key);
      else pairs.set(key, old);
    }
    return pairs;
  }

  #run({ kind, request }: TxnOp, pairs: Pairs): ErrorCode | 0 {
    if (kind === OpKind.Put) {
      const { key, value, lease, ignoreValue } = request;
      const sizeBytes = ignoreValue ? pairs.get(text(key))?.sizeBytes : key.length + value.length;
      if (sizeBytes === undefined) return ErrorCode.KeyNotFound;
      if (lease !== 0n && !this.leases.has(lease)) return ErrorCode.LeaseNotFound;
      pairs.set(text(key), { sizeBytes, lease });
    } else if (kind === OpKind.DeleteRange) {
      const from = text(request.key);
      const to = text(request.rangeEnd) || `${from}\0`;
      for (const key of pairs.keys())
        if (key >= from && (key < to || to === '\0')) pairs.delete(key);
    } else if (kind === OpKind.Txn) {
      const holds = request.compares.every(({ key }) => this.#pairs.has(text(key)));
      for (const op of holds ? request.success : request.failure) {
        const errorCode = this.#run(op, pairs);
        if (errorCode !== 0) return errorCode;
      }
    }
    return 0;
  }
}
