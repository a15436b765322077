/** The configuration reference: every server setting, by group. */

import { environmentName } from '../../src/commands/line/settings.ts';
import {
  describeDefault,
  SETTING_NAMES,
  SettingGroup,
  type SettingName,
  settingOf,
} from '../../src/server/settings/table.ts';
import { code, codeBlock, page, prose, table } from './markdown.ts';

const INTRODUCTION = [
  `Each setting of \`kvorum serve\` is a flag, an environment variable and a key of the YAML
file that \`--config\` or \`KVORUM_CONFIG\` names. The key is the flag without its leading
dashes. A flag overrides a variable, and a variable overrides the file.`,
  codeBlock('yaml', 'data-dir: /var/lib/kvorum\nquota-bytes: 8GiB\nscrub-time: 12h'),
  `A size is a number of bytes with an optional unit, such as \`500MB\` or \`8GiB\`. A duration
has a unit, such as \`300ms\` or \`1h30m\`. A list is comma-separated, or a sequence in YAML.`,
  `\`kvorum dev\` has the same flags and variables, except those marked "serve only".
[\`kvorum etcd\`](cli.md#kvorum-etcd) takes etcd's flags instead.`,
];

/** Returns the text of configuration.md. */
export function configurationPage(): string {
  const header = ['Flag', 'Variable', 'Type', 'Default', 'Description'];
  const groups = Object.values(SettingGroup).flatMap((group) => [
    `## ${group}`,
    table(header, SETTING_NAMES.filter((name) => settingOf(name).group === group).map(row)),
  ]);
  return page('Configuration', '`src/server/settings/table.ts`', [...INTRODUCTION, ...groups]);
}

function row(name: SettingName): string[] {
  const { type, default: value, description, isServeOnly } = settingOf(name);
  const initial = describeDefault(name) ?? '';
  return [
    code(`--${name}`),
    code(environmentName(name)),
    type.unit === undefined ? type.kind : `${type.kind} (${type.unit})`,
    value === undefined ? prose(initial) : code(initial),
    prose(isServeOnly ? `${description} (serve only)` : description),
  ];
}
