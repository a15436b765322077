/** The web UI's YAML writer, checked against a YAML parser. */

import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { parse } from 'yaml';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { toYaml } from '../../../../src/ui/keys/yaml.ts';

t.test('output uses block style and quotes only ambiguous strings', async (t) => {
  const value = { name: 'web', ports: [80, 443], env: [{ name: 'A', value: 'true' }], none: [] };
  t.equal(
    toYaml(value),
    [
      ...['name: web', 'ports:', '- 80', '- 443'],
      ...['env:', '- name: A', '  value: "true"', 'none: []'],
    ].join('\n'),
  );
  t.equal(toYaml({ script: 'a\n  b\n' }), 'script: |\n  a\n    b');
});

const TEXTS = [
  ...[
    '',
    'a',
    'a b',
    ' a',
    'a ',
    'a: b',
    'a #b',
    '- a',
    'null',
    'No',
    '~',
    '1',
    '1e3',
    '.5',
    '0x1',
  ],
  ...[
    'a\nb',
    'a\nb\n',
    'a\n\nb',
    'a\n\n',
    '\na',
    ' a\nb',
    'a\n\tb',
    'a\r\nb',
    'é\u2028',
    "it's",
    '"a"',
  ],
  ...['a\n b\n', '{a}', '[a]', '*a', '&a', '!a', '%a', '@a', '`a', '<img src=x>', 'a,b', '=', '\0'],
];

function draw(random: Random, depth: number): unknown {
  const text = (): string => TEXTS[random.below(TEXTS.length)]!;
  const count = random.below(4);
  switch (random.below(depth > 0 ? 6 : 4)) {
    case 0:
      return random.below(100) / 4;
    case 1:
      return [true, false, null][random.below(3)];
    case 4:
      return Array.from({ length: count }, () => draw(random, depth - 1));
    case 5:
      return Object.fromEntries(
        Array.from({ length: count }, () => [text(), draw(random, depth - 1)]),
      );
    default:
      return text();
  }
}

t.test('random JSON values round-trip through a YAML parser', async (t) => {
  const random = createRandom(17);
  for (let count = 0; count < 3_000; count += 1) {
    const value = random.below(2) === 0 ? [draw(random, 4)] : { key: draw(random, 4) };
    const written = toYaml(value);
    if (!isDeepStrictEqual(parse(written), value)) t.strictSame(parse(written), value, written);
  }
});
