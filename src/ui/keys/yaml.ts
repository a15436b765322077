/** Formats JSON data as YAML, which is easier to read. */

/** Strings that YAML would parse as another type if they were unquoted. */
const OTHERS = /^(?:~|null|true|false|yes|no|on|off|y|n|[-+.\d].*)$/i;
const PLAIN = /^[\w/](?:[\w ./@=+,()-]|:(?=\S))*$/;

/** Strings that a block scalar preserves: no leading space, and a last line that is not blank. */
const BLOCK =
  /^[!-~\u00a1-\ud7ff][ -~\u00a1-\ud7ff]*\n(?:[ -~\n\u00a1-\ud7ff]*[!-~\u00a1-\ud7ff])\n?$/;

/** Formats a value as YAML. */
export function toYaml(value: unknown): string {
  return write(value, '').trimStart();
}

/** Formats a value to follow its key or dash, either inline or on its own lines. */
function write(value: unknown, indent: string): string {
  if (typeof value === 'string') return ` ${writeText(value, indent)}`;
  if (Array.isArray(value)) {
    if (value.length === 0) return ' []';
    const items = value.map(
      (item) => `${indent}-${write(item, `${indent}  `).replace(/^\n +/, ' ')}`,
    );
    return `\n${items.join('\n')}`;
  }
  if (typeof value !== 'object' || value === null) return ` ${value}`;
  const pairs = Object.entries(value);
  if (pairs.length === 0) return ' {}';
  const lines = pairs.map(([key, item]) => {
    const below = Array.isArray(item) ? indent : `${indent}  `;
    return `${indent}${writeText(key, '', false)}:${write(item, below)}`;
  });
  return `\n${lines.join('\n')}`;
}

/** @param mayBreak true if the result may span several lines */
function writeText(text: string, indent: string, mayBreak = true): string {
  if (PLAIN.test(text) && !OTHERS.test(text) && !text.endsWith(' ')) return text;
  if (!mayBreak || !BLOCK.test(text)) return JSON.stringify(text);
  const below = indent === '' ? '  ' : indent;
  const lines = text.replace(/\n$/, '').split('\n');
  const mark = text.endsWith('\n') ? '|' : '|-';
  return [mark, ...lines.map((line) => (line === '' ? '' : `${below}${line}`))].join('\n');
}
