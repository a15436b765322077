/** gRPC server reflection: describes services and messages to tools that lack .proto files. */

import { GrpcCode } from '../../../include/gateway.ts';
import { decode } from '../../etcd/protobuf/decode.ts';
import { field, Kind, MessageType } from '../../etcd/protobuf/schema.ts';
import { FILE_DESCRIPTORS } from '../../etcd/schema/descriptors.ts';
import {
  type ServerReflectionRequest,
  ServerReflectionResponse,
  ServerReflectionService,
} from '../../etcd/schema/reflection-v1.ts';
import { OK } from '../calls/call.ts';
import type { Methods } from '../calls/methods.ts';

const V1 = ServerReflectionService.ServerReflectionInfo;

/** The method of each version. The versions differ only in their package names. */
export const REFLECTION_METHODS: readonly (typeof V1)[] = [
  V1,
  { ...V1, service: 'grpc.reflection.v1alpha.ServerReflection' },
];

/** The fields of google.protobuf.FileDescriptorProto that list a file's contents. */
type File = {
  name: string;
  package: string;
  dependency: string[];
  message_type: Described[];
  enum_type: Named[];
  service: Service[];
};

/** An enum or a method. */
type Named = { name: string };

/** A message and its nested enums. */
type Described = { name: string; enum_type: Named[] };

/** A service with its methods. */
type Service = { name: string; method: Named[] };

const Named: MessageType<Named> = new MessageType(
  'google.protobuf.EnumDescriptorProto',
  () => ({ name: '' }),
  () => [field(1, 'name', Kind.String)],
);

const Described: MessageType<Described> = new MessageType(
  'google.protobuf.DescriptorProto',
  () => ({ name: '', enum_type: [] }),
  () => [
    field(1, 'name', Kind.String),
    field(4, 'enum_type', Kind.Message, { message: Named, isRepeated: true }),
  ],
);

const Service: MessageType<Service> = new MessageType(
  'google.protobuf.ServiceDescriptorProto',
  () => ({ name: '', method: [] }),
  () => [
    field(1, 'name', Kind.String),
    field(2, 'method', Kind.Message, { message: Named, isRepeated: true }),
  ],
);

const File: MessageType<File> = new MessageType(
  'google.protobuf.FileDescriptorProto',
  () => ({ name: '', package: '', dependency: [], message_type: [], enum_type: [], service: [] }),
  () => [
    field(1, 'name', Kind.String),
    field(2, 'package', Kind.String),
    field(3, 'dependency', Kind.String, { isRepeated: true }),
    field(4, 'message_type', Kind.Message, { message: Described, isRepeated: true }),
    field(5, 'enum_type', Kind.Message, { message: Named, isRepeated: true }),
    field(6, 'service', Kind.Message, { message: Service, isRepeated: true }),
  ],
);

type Known = { readonly bytes: Buffer; readonly file: File };

/** The file descriptors by file name and by symbol. */
type Index = { readonly byName: Map<string, Known>; readonly bySymbol: Map<string, Known> };

function buildIndex(): Index {
  const index: Index = { byName: new Map(), bySymbol: new Map() };
  for (const base64 of FILE_DESCRIPTORS) {
    const bytes = Buffer.from(base64, 'base64');
    const known = { bytes, file: decode(File, bytes, 0, bytes.length) };
    index.byName.set(known.file.name, known);
    for (const symbol of symbolsOf(known.file)) index.bySymbol.set(symbol, known);
  }
  return index;
}

function symbolsOf(file: File): string[] {
  const paths = (scope: string, named: readonly Named[]): string[] =>
    named.map(({ name }) => `${scope}.${name}`);
  const { package: scope, message_type, enum_type, service } = file;
  return [
    ...paths(scope, [...message_type, ...enum_type, ...service]),
    ...message_type.flatMap((each) => paths(`${scope}.${each.name}`, each.enum_type)),
    ...service.flatMap((each) => paths(`${scope}.${each.name}`, each.method)),
  ];
}

/** Registers the reflection service, both v1 and v1alpha. */
export function addReflection(methods: Methods): void {
  let index: Index | undefined;
  const answer = (request: ServerReflectionRequest): Partial<ServerReflectionResponse> => {
    if (request.list_services !== undefined) {
      const service = methods.services.toSorted().map((name) => ({ name }));
      return { list_services_response: { service } };
    }
    index ??= buildIndex();
    const { file_by_filename: name, file_containing_symbol: symbol } = request;
    if (name !== undefined) return filesOf(index, 'byName', name);
    if (symbol !== undefined) return filesOf(index, 'bySymbol', symbol);
    const error_message = 'protobuf extensions are not supported';
    return { error_response: { error_code: GrpcCode.Unimplemented, error_message } };
  };
  for (const method of REFLECTION_METHODS) {
    methods.stream(method, (call) => ({
      onMessage: (request) => {
        const echo = { valid_host: request.host, original_request: request };
        call.send({ ...ServerReflectionResponse.create(), ...echo, ...answer(request) });
      },
      onHalfClose: () => call.end(OK),
    }));
  }
}

/** Returns a file's descriptor, followed by those of its transitive imports. */
function filesOf(index: Index, by: keyof Index, what: string): Partial<ServerReflectionResponse> {
  const first = index[by].get(what);
  if (first === undefined) {
    return {
      error_response: { error_code: GrpcCode.NotFound, error_message: `not found: ${what}` },
    };
  }
  const found = new Set([first]);
  for (const { file } of found) {
    for (const name of file.dependency) {
      const known = index.byName.get(name);
      if (known !== undefined) found.add(known);
    }
  }
  const file_descriptor_proto = [...found].map(({ bytes }) => bytes);
  return { file_descriptor_response: { file_descriptor_proto } };
}
