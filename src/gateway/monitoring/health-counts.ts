/** Counts health check results since start-up, under etcd's metric names. */

import type { MetricFamily } from '../../../include/metrics.ts';
import type { Clock } from '../../base/clock.ts';
import { counter, gauge } from '../../base/metrics.ts';

/** The results of one check of one endpoint. */
type Check = {
  /** `livez` or `readyz`. */
  readonly type: string;
  readonly name: string;
  passed: number;
  failed: number;
  /** The latest result and its wall-clock time. */
  isPassed: boolean;
  atMs: number;
};

/** One thread's health check counts. */
export type HealthSnapshot = {
  /** `passed` and `failed` count requests to /health. */
  readonly passed: number;
  readonly failed: number;
  readonly checks: readonly Check[];
};

/** Counts the results of /health, /livez and /readyz. */
export class HealthCounts {
  readonly #clock: Pick<Clock, 'wallMs'>;
  #passed = 0;
  #failed = 0;
  /** Keyed by endpoint and check name. */
  readonly #checks: Map<string, Check> = new Map();

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  /** Counts a result of /health. */
  count(isPassed: boolean): void {
    if (isPassed) this.#passed += 1;
    else this.#failed += 1;
  }

  /** Counts the result of one check. @param type `livez` or `readyz` */
  checked(type: string, name: string, isPassed: boolean): void {
    const [passed, failed] = [Number(isPassed), Number(!isPassed)];
    this.#add({ type, name, passed, failed, isPassed, atMs: this.#clock.wallMs() });
  }

  /** Returns the counts. */
  snapshot(): HealthSnapshot {
    return { passed: this.#passed, failed: this.#failed, checks: [...this.#checks.values()] };
  }

  /** Adds another thread's counts. */
  add({ passed, failed, checks }: HealthSnapshot): void {
    this.#passed += passed;
    this.#failed += failed;
    for (const check of checks) this.#add({ ...check });
  }

  families(): MetricFamily[] {
    const all = [...this.#checks.values()].map((check) => {
      const labels = [['type', check.type] as const, ['name', check.name] as const];
      return { labels, check };
    });
    const ended = all.flatMap(({ labels, check: { passed, failed } }) => [
      { labels: [...labels, ['status', 'success'] as const], value: passed },
      { labels: [...labels, ['status', 'error'] as const], value: failed },
    ]);
    return [
      counter('etcd_server_health_success', 'Successful health checks.', this.#passed),
      counter('etcd_server_health_failures', 'Failed health checks.', this.#failed),
      gauge(
        'etcd_server_healthcheck',
        'Latest result of each /livez and /readyz check: 1 if it passed, otherwise 0.',
        all.map(({ labels, check }) => ({ labels, value: Number(check.isPassed) })),
      ),
      counter(
        'etcd_server_healthchecks_total',
        'Completed /livez and /readyz checks, by result.',
        ended.filter(({ value }) => value > 0),
      ),
    ];
  }

  #add(more: Check): void {
    const key = `${more.type} ${more.name}`;
    const check = this.#checks.get(key);
    if (check === undefined) {
      this.#checks.set(key, more);
      return;
    }
    check.passed += more.passed;
    check.failed += more.failed;
    if (more.atMs < check.atMs) return;
    check.isPassed = more.isPassed;
    check.atMs = more.atMs;
  }
}
