/** Parses .proto files with protobufjs and reduces them to what the generators need. */

import protobuf from 'protobufjs';

/** A reference to a message or an enum. `fullName` starts with a dot. */
export type ProtoReference = {
  readonly name: string;
  readonly fullName: string;
  readonly isEnum: boolean;
};

/** A field of a message. */
export type ProtoField = {
  readonly name: string;
  readonly number: number;
  /** The type as written: a scalar type, or the name of a message or enum. */
  readonly type: string;
  /** The message or enum that `type` names; undefined for a scalar. */
  readonly reference: ProtoReference | undefined;
  readonly isRepeated: boolean;
  /** True if the field has the option `jstype = JS_NUMBER`. */
  readonly isNumber: boolean;
  readonly oneof: string | undefined;
};

/** An enum. `values` is indexed by number, so the numbers must be consecutive from 0. */
export type ProtoEnum = { readonly name: string; readonly values: readonly string[] };

/** A message definition. */
export type ProtoMessage = {
  readonly name: string;
  readonly fields: readonly ProtoField[];
  readonly enums: readonly ProtoEnum[];
};

/** A method of a service. */
export type ProtoMethod = {
  readonly name: string;
  readonly request: ProtoReference;
  readonly response: ProtoReference;
  readonly streamsRequests: boolean;
  readonly streamsResponses: boolean;
  readonly httpPaths: readonly string[];
};

/** A service definition. */
export type ProtoService = { readonly name: string; readonly methods: readonly ProtoMethod[] };

/** A parsed .proto file. */
export type ProtoFile = {
  readonly name: string;
  /** The comment on the file's first line, without the slashes. */
  readonly comment: string;
  readonly package: string;
  readonly imports: readonly string[];
  readonly messages: readonly ProtoMessage[];
  readonly enums: readonly ProtoEnum[];
  readonly services: readonly ProtoService[];
};

/** The value of the `google.api.http` option. */
type HttpRule = { readonly post: string; readonly additional_bindings?: HttpRule | HttpRule[] };

/**
 * Parses .proto files and resolves the type names in them.
 *
 * @param texts the contents of each file by its name, including the files that others import
 * @throws Error for a syntax error, an unknown type, or a feature that the codec does not support
 */
export function parseProtos(texts: ReadonlyMap<string, string>): ProtoFile[] {
  const root = new protobuf.Root();
  const parsed = [...texts].map(([name, text]) => {
    // protobufjs records this name in error messages and in the definitions of the file.
    Object.assign(protobuf.parse, { filename: name });
    return { name, text, header: protobuf.parse(text, root, { keepCase: true }) };
  });
  root.resolveAll();
  return parsed.map(({ name, text, header }) => {
    const { package: packageName = '', imports = [] } = header;
    const own = root.define(packageName).nestedArray.filter(({ filename }) => filename === name);
    return {
      name,
      comment: /^\/\/ (.*)/.exec(text)?.[1] ?? '',
      package: packageName,
      imports,
      messages: own.filter((each) => each instanceof protobuf.Type).map(toMessage),
      enums: own.filter((each) => each instanceof protobuf.Enum).map(toEnum),
      services: own.filter((each) => each instanceof protobuf.Service).map(toService),
    };
  });
}

function toMessage({ name, fieldsArray, nestedArray }: protobuf.Type): ProtoMessage {
  const enums = nestedArray.filter((each) => each instanceof protobuf.Enum);
  if (enums.length < nestedArray.length) throw new Error(`${name}: only enums may be nested`);
  return { name, fields: fieldsArray.map(toField), enums: enums.map(toEnum) };
}

function toField(field: protobuf.Field): ProtoField {
  if (field.map) throw new Error(`${field.fullName}: map fields are not supported`);
  return {
    name: field.name,
    number: field.id,
    type: field.type,
    reference: field.resolvedType === null ? undefined : toReference(field.resolvedType),
    isRepeated: field.repeated,
    isNumber: field.getOption('jstype') === 'JS_NUMBER',
    oneof: field.partOf?.name,
  };
}

function toEnum({ name, values }: protobuf.Enum): ProtoEnum {
  if (Object.values(values).some((number, slot) => number !== slot)) {
    throw new Error(`${name}: enum values must be consecutive from 0`);
  }
  return { name, values: Object.keys(values) };
}

function toService({ name, methodsArray }: protobuf.Service): ProtoService {
  return { name, methods: methodsArray.map(toMethod) };
}

function toMethod(method: protobuf.Method): ProtoMethod {
  const options: readonly Record<string, HttpRule>[] = method.parsedOptions ?? [];
  return {
    name: method.name,
    request: toReference(method.resolvedRequestType!),
    response: toReference(method.resolvedResponseType!),
    streamsRequests: method.requestStream === true,
    streamsResponses: method.responseStream === true,
    httpPaths: options.flatMap((option) => option['(google.api.http)'] ?? []).flatMap(pathsOf),
  };
}

function pathsOf({ post, additional_bindings: more = [] }: HttpRule): string[] {
  return [post, ...[more].flat().flatMap(pathsOf)];
}

function toReference(type: protobuf.Type | protobuf.Enum): ProtoReference {
  return { name: type.name, fullName: type.fullName, isEnum: type instanceof protobuf.Enum };
}
