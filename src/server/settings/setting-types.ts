/** The types of server settings. Each parses text, formats a value and says what it accepts. */

import { ETCD_VERSION, type EtcdRelease, etcdRelease } from '../../../include/gateway.ts';
import { QUOTA_BYTES, QUOTA_BYTES_MAX } from '../../../include/kvstore.ts';
import type { ServerUrl } from '../../../include/server.ts';
import { formatExactByteSize } from '../../base/byte-size.ts';
import { parseGoBoolean } from '../../base/go-boolean.ts';
import { DURATION_MS_MAX, formatGoDuration } from '../../base/go-duration.ts';
import {
  parseByteSize,
  parseCount,
  parseDuration,
  parseTimeIn,
  splitList,
} from '../../base/quantities.ts';
import { checkEndpointList, formatEndpoint, parseEndpoint } from '../../client/routing/endpoint.ts';
import { isZone, ZONE_FORM } from '../../model/placement.ts';
import { isPrefixPattern } from '../../rpc/codecs/protected-keys.ts';
import { formatUrl, secureIf } from '../urls.ts';

/** The type of a setting whose parsed value is a T. */
export type SettingType<T> = {
  readonly kind: 'boolean' | 'integer' | 'size' | 'duration' | 'string' | 'list';
  /** The unit of a number that is written without one. */
  readonly unit?: 'bytes' | 'milliseconds' | 'seconds';
  /** The valid values, as a phrase that follows "expected". */
  readonly expected: string;
  /** Returns undefined if the text is invalid. @throws KvorumError BadEndpoint */
  parse(text: string): T | undefined;
  /** Returns text that parses to the value. */
  format(value: T): string;
};

const UNBOUNDED = Number.MAX_SAFE_INTEGER;

/** True or false, in any of the spellings that etcd accepts. */
export const BOOLEAN: SettingType<boolean> = {
  kind: 'boolean',
  expected: 'true or false',
  parse: parseGoBoolean,
  format: String,
};

/** Any text. @param expected what the text is, such as `a file path` */
export function text(expected: string): SettingType<string> {
  return { kind: 'string', expected, parse: (given) => given, format: String };
}

/** The path of a file. */
export const FILE: SettingType<string> = text('a file path');

/** The name of a zone. */
export const ZONE: SettingType<string> = {
  ...text(ZONE_FORM),
  parse: (given) => (isZone(given) ? given : undefined),
};

/** A key prefix, which may have wildcards. */
export const PREFIX_PATTERN: SettingType<string> = {
  ...text('a key prefix'),
  parse: (given) => (isPrefixPattern(given) ? given : undefined),
};

/** One of a fixed set of words. */
export function choice<const T extends string>(words: readonly T[]): SettingType<T> {
  return {
    kind: 'string',
    expected: words.length === 2 ? words.join(' or ') : `one of ${words.join(', ')}`,
    parse: (given) => words.find((word) => word === given),
    format: String,
  };
}

/** A count from `min` to `max`. @param what starts the `expected` phrase */
export function integer(
  min: number,
  max: number = UNBOUNDED,
  what = 'a whole number',
): SettingType<number> {
  return {
    kind: 'integer',
    expected: `${what} ${rangeOf(min, max)}`,
    parse: (given) => within(parseCount(given), min, max),
    format: String,
  };
}

/** A time that etcd's flags give as a bare integer. A duration is accepted too. */
export function timeIn(unit: 'milliseconds' | 'seconds', min: number): SettingType<number> {
  const unitMs = unit === 'seconds' ? 1_000 : 1;
  const parse = (given: string) => within(parseTimeIn(unitMs, given), min, UNBOUNDED);
  return { ...integer(min, UNBOUNDED, `${unit}, a whole number`), unit, parse };
}

/** A size in bytes, with an optional unit. */
export function size(min: number, max: number = UNBOUNDED): SettingType<number> {
  return {
    kind: 'size',
    unit: 'bytes',
    expected: `bytes ${rangeOf(min, max)}, with an optional unit such as MB or GiB`,
    parse: (given) => within(parseByteSize(given), min, max),
    format: formatExactByteSize,
  };
}

/** The store's quota, as in etcd: 0 is the default, and a negative size is the maximum. */
export const QUOTA: SettingType<number> = {
  ...size(0, QUOTA_BYTES_MAX),
  expected: `bytes, at most ${QUOTA_BYTES_MAX}`,
  parse: (given) => {
    const bytes = parseByteSize(given.replace(/^-/, ''));
    if (bytes === 0) return QUOTA_BYTES;
    const isNegative = bytes !== undefined && given.startsWith('-');
    return isNegative ? QUOTA_BYTES_MAX : within(bytes, 1, QUOTA_BYTES_MAX);
  },
};

/** A duration such as `1h30m`. The value is in milliseconds. */
export function duration(minMs = 0, maxMs: number = DURATION_MS_MAX): SettingType<number> {
  const form = minMs === 0 ? 'a time such as 300ms or 5m' : `a time such as 5s, from ${minMs} ms`;
  return {
    kind: 'duration',
    expected: maxMs === DURATION_MS_MAX ? `${form}, up to 24d` : form,
    parse: (given) => within(parseDuration(given, maxMs), minMs, UNBOUNDED),
    format: (ms) => formatGoDuration(ms).replace(/(?<=m)0s$|(?<=h)0m0s$/, ''),
  };
}

/** A comma-separated list. */
export function listOf<T>(item: SettingType<T>, expected: string): SettingType<readonly T[]> {
  return {
    kind: 'list',
    expected,
    parse: (given) => {
      const items = splitList(given).map((word) => item.parse(word));
      return items.every((each) => each !== undefined) ? items : undefined;
    },
    format: (items) => items.map((each) => item.format(each)).join(','),
  };
}

/** A list whose items are endpoints or URLs. */
export function endpointListOf<T>(
  item: SettingType<T>,
  expected: string,
): SettingType<readonly T[]> {
  const list = listOf(item, expected);
  return { ...list, parse: (given) => list.parse(checkEndpointList(given)) };
}

/** `host:port`. A scheme in front of it is ignored. */
export const ADDRESS: SettingType<ServerUrl> = {
  kind: 'string',
  expected: 'host:port',
  parse: addressOf,
  format: ({ host, port }) => formatEndpoint(host, port),
};

/** `host:port` for TCP and UDP, or `none`. */
export const ADDRESS_OR_NONE: SettingType<ServerUrl | 'none'> = {
  ...ADDRESS,
  expected: 'host:port or none',
  parse: (given) => {
    if (given === 'none') return given;
    const address = addressOf(given);
    return address.port === 0 ? undefined : address;
  },
  format: (value) => (value === 'none' ? value : ADDRESS.format(value)),
};

/** A listen URL, whose scheme selects plaintext or TLS. */
export const LISTEN_URL: SettingType<ServerUrl> = {
  kind: 'string',
  expected: 'http://host:port or https://host:port',
  parse: (given) => ({ ...addressOf(given), ...secureIf(given.startsWith('https:')) }),
  format: formatUrl,
};

/** A version of etcd whose API kvorum implements. */
export const ETCD_RELEASE: SettingType<EtcdRelease> = {
  kind: 'string',
  expected: `an etcd version of 3.4.0 or later, such as ${ETCD_VERSION}`,
  parse: etcdRelease,
  format: ({ version }) => version,
};

function addressOf(given: string): ServerUrl {
  const { host, port } = parseEndpoint(given);
  return { host, port };
}

function within(value: number | undefined, min: number, max: number): number | undefined {
  return value !== undefined && value >= min && value <= max ? value : undefined;
}

function rangeOf(min: number, max: number): string {
  return max === UNBOUNDED ? `from ${min}` : `from ${min} to ${max}`;
}
