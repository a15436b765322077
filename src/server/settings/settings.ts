/** Typed access to a server's settings, wherever the user wrote them. */

import { KvorumError } from '../../../include/rpc.ts';
import { ServerError } from '../../../include/server.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import type { SettingType } from './setting-types.ts';
import { type SETTINGS, type SettingName, settingOf } from './table.ts';

/** A value as the user wrote it. */
export type GivenSetting = {
  readonly text: string;
  /** Names the setting and its location in errors, such as `kvorum.yaml:3: data-dir`. */
  readonly origin: string;
};

/** Where the values of settings come from. */
export type SettingSource = {
  /** Returns undefined if the setting is not set. */
  readonly find: (name: SettingName) => GivenSetting | undefined;
  /** Returns how the user would write a setting's name, for errors about one that is not set. */
  readonly spell: (name: SettingName) => string;
};

type Definition<N extends SettingName> = (typeof SETTINGS)[N];

/** The parsed value of a setting. It can be undefined only if the setting has no default. */
export type SettingValue<N extends SettingName> =
  | (Definition<N>['type'] extends SettingType<infer T> ? T : never)
  | (Definition<N> extends { readonly default: unknown } ? never : undefined);

/** A server's settings. */
export type ServerSettings = {
  /** Returns a setting's value or its default. @throws ServerError, KvorumError if it is invalid */
  readonly get: <N extends SettingName>(name: N) => SettingValue<N>;
  readonly isGiven: (name: SettingName) => boolean;
  /** Names a setting in an error: where it was given, or else how it would be written. */
  readonly label: (name: SettingName) => string;
};

/** Creates the settings that a source gives. A value is validated when it is read. */
export function settingsFrom({ find, spell }: SettingSource): ServerSettings {
  return {
    get: <N extends SettingName>(name: N) => {
      const given = find(name);
      const value = given === undefined ? settingOf(name).default : parseSetting(name, given);
      return value as SettingValue<N>;
    },
    isGiven: (name) => find(name) !== undefined,
    label: (name) => find(name)?.origin ?? spell(name),
  };
}

/** The settings of a server for which nothing is set. */
export const DEFAULT_SETTINGS: ServerSettings = settingsFrom({
  find: () => undefined,
  spell: (name) => name,
});

/** Parses a setting's value. @throws ServerError, KvorumError naming the origin and the value */
export function parseSetting(name: SettingName, { text, origin }: GivenSetting): unknown {
  const { type } = settingOf(name);
  try {
    const value = type.parse(text);
    if (value !== undefined) return value;
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    throw new KvorumError(cause.code, `${origin}: ${cause.message}`);
  }
  const shown = JSON.stringify(hideUserInfo(text));
  throw new ServerError(`${origin} ${shown}: expected ${type.expected}`);
}
