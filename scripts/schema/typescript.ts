/** Generates the source of src/etcd/schema: types, field tables and file descriptors. */

import type { ProtoEnum, ProtoField, ProtoFile, ProtoMessage, ProtoService } from './parser.ts';

/** The field kind, TypeScript type and default value of each scalar type. */
const SCALARS: Readonly<Record<string, readonly [kind: string, type: string, zero: string]>> = {
  bool: ['Bool', 'boolean', 'false'],
  int32: ['Int32', 'number', '0'],
  uint32: ['Uint32', 'number', '0'],
  int64: ['Int64', 'bigint', '0n'],
  uint64: ['Uint64', 'bigint', '0n'],
  string: ['String', 'string', "''"],
  bytes: ['Bytes', 'Buffer', 'NO_BYTES'],
};

/** Returns the TypeScript source for a .proto file. */
export function writeSchema(file: ProtoFile, files: readonly ProtoFile[]): string {
  const body = [
    ...file.enums.map((each) => writeEnum(file.package, each)),
    ...file.messages.flatMap((message) => [
      ...message.enums.map((each) => writeEnum(`${file.package}.${message.name}`, each)),
      writeType(message),
      writeTable(file, message),
    ]),
    ...file.services.flatMap((service) => writeService(file, service)),
  ].join('\n');
  const comment = file.comment.replace(/\.$/, '');
  const source = `Generated from proto/${file.name} by scripts/schema/main.ts. Do not edit.`;
  const head = `/**\n * ${comment}.\n * ${source}\n */\n\n`;
  const zero = body.includes('NO_BYTES') ? '\nconst NO_BYTES: Buffer = Buffer.alloc(0);\n' : '';
  return `${head}${writeImports(file, files, body)}${zero}\n${body}`;
}

function writeImports(file: ProtoFile, files: readonly ProtoFile[], body: string): string {
  const isUsed = (name: string): boolean => new RegExp(`\\b${name}\\b`).test(body);
  const values = ['Kind', 'field', 'MessageType'].filter(isUsed);
  const types = ['EnumType', 'Method'].filter(isUsed).map((name) => `type ${name}`);
  const lines = [`import { ${[...values, ...types].join(', ')} } from '../protobuf/schema.ts';`];
  for (const name of file.imports) {
    const other = files.find((each) => each.name === name);
    if (other === undefined) continue;
    const names = [...other.messages, ...other.enums].map((each) => each.name).filter(isUsed);
    if (names.length === 0) continue;
    lines.push(`import { ${names.join(', ')} } from './${name.replace('.proto', '.ts')}';`);
  }
  return `${lines.join('\n')}\n`;
}

function writeEnum(scope: string, { name, values }: ProtoEnum): string {
  const list = values.map((value) => `'${value}'`).join(', ');
  return `export const ${name}: EnumType = { name: '${scope}.${name}', values: [${list}] };\n`;
}

function writeType(message: ProtoMessage): string {
  const lines = message.fields.map((each) => {
    const type = typeOf(each);
    if (each.isRepeated) return `  ${each.name}: ${type}[];`;
    return `  ${each.name}: ${type}${isOptional(type, each) ? ' | undefined' : ''};`;
  });
  if (lines.length === 0) return `export type ${message.name} = Record<string, never>;\n`;
  return `export type ${message.name} = {\n${lines.join('\n')}\n};\n`;
}

function isOptional(type: string, each: ProtoField): boolean {
  const isScalar = each.type in SCALARS || type === 'number';
  return each.oneof !== undefined || !isScalar;
}

function typeOf(each: ProtoField): string {
  if (each.isNumber) return 'number';
  const { reference } = each;
  if (reference !== undefined) return reference.isEnum ? 'number' : reference.name;
  return scalarOf(each)[1];
}

function scalarOf({ name, type }: ProtoField): (typeof SCALARS)[string] {
  const scalar = SCALARS[type];
  if (scalar === undefined) throw new Error(`field ${name}: type ${type} is not supported`);
  return scalar;
}

function writeTable(file: ProtoFile, message: ProtoMessage): string {
  const { name } = message;
  const zeros = message.fields.map((each) => `${each.name}: ${defaultValueOf(each)}`);
  const fields = [...message.fields].sort((a, b) => a.number - b.number);
  const rows = fields.map((each) => `    ${rowOf(each)},`);
  const list = rows.length === 0 ? '[]' : `[\n${rows.join('\n')}\n  ]`;
  return `export const ${name}: MessageType<${name}> = new MessageType(
  '${file.package}.${name}',
  () => ({ ${zeros.join(', ')} }),
  () => ${list},
);
`;
}

function defaultValueOf(each: ProtoField): string {
  if (each.isRepeated) return '[]';
  const type = typeOf(each);
  if (isOptional(type, each)) return 'undefined';
  return each.isNumber ? '0' : (SCALARS[each.type]?.[2] ?? '0');
}

function rowOf(each: ProtoField): string {
  const traits: string[] = [];
  const { reference } = each;
  let kind: string;
  if (reference === undefined) kind = `${scalarOf(each)[0]}${each.isNumber ? 'Number' : ''}`;
  else {
    kind = reference.isEnum ? 'Int32' : 'Message';
    traits.push(`${reference.isEnum ? 'values' : 'message'}: ${reference.name}`);
  }
  if (each.isRepeated) traits.push('isRepeated: true');
  if (each.oneof !== undefined) traits.push(`oneof: '${each.oneof}'`);
  const more = traits.length === 0 ? '' : `, { ${traits.join(', ')} }`;
  return `field(${each.number}, '${each.name}', Kind.${kind}${more})`;
}

function writeService(file: ProtoFile, service: ProtoService): string[] {
  const rows = service.methods.map((method) => {
    const [request, response] = [method.request.name, method.response.name];
    const type = `Method<${request}, ${response}>`;
    return {
      type: `  readonly ${method.name}: ${type};`,
      value: `  ${method.name}: {
    service: '${file.package}.${service.name}',
    name: '${method.name}',
    request: ${request},
    response: ${response},
    streamsRequests: ${method.streamsRequests},
    streamsResponses: ${method.streamsResponses},
    httpPaths: [${method.httpPaths.map((path) => `'${path}'`).join(', ')}],
  },`,
    };
  });
  const types = rows.map((row) => row.type).join('\n');
  const values = rows.map((row) => row.value).join('\n');
  return [`export const ${service.name}Service: {\n${types}\n} = {\n${values}\n};\n`];
}

/** Returns the TypeScript source that holds all file descriptors, for server reflection. */
export function writeDescriptors(descriptors: readonly Buffer[]): string {
  const entries = descriptors.map((bytes) => {
    const lines = bytes.toString('base64').match(/.{1,90}/g) ?? [];
    return `  ${lines.map((line) => `'${line}'`).join(' +\n    ')},`;
  });
  return `/**
 * One base64-encoded google.protobuf.FileDescriptorProto per file of the API, sorted by file name,
 * for server reflection. Generated by scripts/schema/main.ts. Do not edit.
 */

export const FILE_DESCRIPTORS: readonly string[] = [
${entries.join('\n')}
];
`;
}
