/** The conventions of the manual's code blocks. */

/** Gives a program a client, unless it creates its own. */
export function withClient(code: string): string {
  if (/\b(connect|startCluster)\(/.test(code)) return code;
  return `import { connect } from 'kvorum-client';\nawait using client = connect();\n${code}`;
}

/** Returns the output that a program's `// prints:` comments announce. */
export function printedBy(code: string): string {
  return [...code.matchAll(/\/\/ prints: (.*\n)/g)].map(([, line]) => line).join('');
}

/** Returns a pattern for the lines shown below a command, where `...` matches any text. */
export function toPattern(lines: readonly string[]): RegExp {
  const parts = lines.join('\n').split('...');
  return new RegExp(`^${parts.map((part) => part.replace(/[^\w\s]/g, '\\$&')).join('.*')}\n*$`);
}
