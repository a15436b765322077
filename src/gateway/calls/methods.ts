/** The methods that the gateway has, by path and by the JSON gateway's path. */

import { statusOf } from '../../../include/gateway.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { Method } from '../protobuf/schema.ts';
import { type Call, failCall, type Receiver } from './call.ts';
import type { CallMeter, CallMeters } from './call-meters.ts';
import type { CallSpan, TraceCall } from './call-span.ts';
import type { LeaderSight } from './leader-sight.ts';

/** A method and who answers it. Untyped within: `unary` and `stream` see to it that types fit. */
export type Entry = {
  readonly method: Method;
  readonly meter: CallMeter;
  /** Tells of a call; undefined where nobody is told. */
  readonly trace: ((call: Call) => CallSpan | undefined) | undefined;
  /** Answers a call of one request. */
  readonly handle: ((request: unknown, call: Call) => void) | undefined;
  /** Answers a call of many requests. */
  readonly open: ((call: Call) => Receiver) | undefined;
};

const TOO_MANY = statusOf(ErrorCode.TooManyRequests, '');

/** Who decides whether a call may proceed. */
export type Admission = Pick<LeaderSight, 'admit' | 'follow'>;

/** The methods of the gateway. */
export class Methods {
  readonly #admission: Admission;
  readonly #meters: CallMeters;
  readonly #traceCall: TraceCall | undefined;
  readonly #byPath: Map<string, Entry> = new Map();
  readonly #byHttpPath: Map<string, Entry> = new Map();
  readonly #services: Set<string> = new Set();

  constructor(admission: Admission, meters: CallMeters, traceCall?: TraceCall) {
    this.#traceCall = traceCall;
    this.#admission = admission;
    this.#meters = meters;
  }

  /** Names of the services that there are. */
  get services(): readonly string[] {
    return [...this.#services];
  }

  /** All methods, in the order in which they were added. */
  list(): readonly Method[] {
    return [...this.#byPath.values()].map(({ method }) => method);
  }

  /** The method at `/service/name`. */
  find(path: string): Entry | undefined {
    return this.#byPath.get(path);
  }

  /** The method at a path of the JSON gateway. */
  findHttp(path: string): Entry | undefined {
    return this.#byHttpPath.get(path);
  }

  /** Adds a method with one request; it may send several answers. */
  unary<Request, Response>(
    method: Method<Request, Response>,
    handle: (request: Request, call: Call<Response>) => void,
  ): void {
    const meters = this.#meters;
    const admitted = (request: Request, call: Call<Response>): void => {
      meters.callers.note(call);
      if (meters.counts.hasTooManyCalls) return call.end(TOO_MANY);
      this.#admission.admit(call, () => {
        if (!call.isEnded) handle(request, call);
      });
    };
    this.#add(method as Method, { handle: admitted as Entry['handle'], open: undefined });
  }

  /**
   * Adds a unary method that waits for another client. Its calls do not count towards
   * UNARY_CALLS_MAX, or enough waiters would lock out the call that releases them. Each holds a
   * watch, so the limits on watches bound them.
   */
  blocking<Request, Response>(
    method: Method<Request, Response>,
    handle: (request: Request, call: Call<Response>) => void,
  ): void {
    this.unary(method, handle);
    this.find(`/${method.service}/${method.name}`)!.meter.isLimited = false;
  }

  /** Adds a method with one request and one answer, which may take its time. */
  answering<Request, Response>(
    method: Method<Request, Response>,
    answer: (request: Request, call: Call<Response>) => Promise<Response>,
  ): void {
    this.unary(method, (request, call) => {
      answer(request, call).then(
        (response) => call.answer(response),
        (error) => failCall(call, error),
      );
    });
  }

  /** Adds a method with many requests. */
  stream<Request, Response>(
    method: Method<Request, Response>,
    open: (call: Call<Response>) => Receiver<Request>,
  ): void {
    const followed = (call: Call<Response>): Receiver<Request> => {
      this.#admission.follow(call);
      return open(call);
    };
    this.#add(method as Method, { handle: undefined, open: followed as Entry['open'] });
  }

  #add(method: Method, answering: Pick<Entry, 'handle' | 'open'>): void {
    const { service, name, httpPaths } = method;
    const traceCall = this.#traceCall;
    const trace = traceCall && ((call: Call) => traceCall(method, call));
    const entry = { method, meter: this.#meters.add(method), trace, ...answering };
    this.#services.add(service);
    this.#byPath.set(`/${service}/${name}`, entry);
    for (const path of httpPaths) this.#byHttpPath.set(path, entry);
  }
}
