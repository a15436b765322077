/** Describes a .proto file as a google.protobuf.FileDescriptorProto, for server reflection. */

import { createRequire } from 'node:module';
import protobuf from 'protobufjs';
import type { ProtoEnum, ProtoField, ProtoFile, ProtoMessage, ProtoMethod } from './parser.ts';

const FileDescriptorProto = protobuf.Root.fromJSON(
  createRequire(import.meta.url)('protobufjs/google/protobuf/descriptor.json'),
).lookupType('google.protobuf.FileDescriptorProto');

/** Returns the encoded FileDescriptorProto of a file. Only imports among `files` are listed. */
export function describeFile(file: ProtoFile, files: readonly ProtoFile[]): Buffer {
  const descriptor = FileDescriptorProto.fromObject({
    name: file.name,
    package: file.package,
    dependency: file.imports.filter((name) => files.some((other) => other.name === name)),
    messageType: file.messages.map(describeMessage),
    enumType: file.enums.map(describeEnum),
    service: file.services.map(({ name, methods }) => ({
      name,
      method: methods.map(describeMethod),
    })),
    syntax: 'proto3',
  });
  return Buffer.from(FileDescriptorProto.encode(descriptor).finish());
}

function describeMessage({ name, fields, enums }: ProtoMessage): object {
  const oneofs = [...new Set(fields.flatMap((field) => field.oneof ?? []))];
  return {
    name,
    field: fields.map((field) => describeField(field, oneofs)),
    enumType: enums.map(describeEnum),
    oneofDecl: oneofs.map((oneof) => ({ name: oneof })),
  };
}

function describeField(field: ProtoField, oneofs: readonly string[]): object {
  const { name, number, reference, oneof } = field;
  const type = reference === undefined ? field.type : reference.isEnum ? 'enum' : 'message';
  return {
    name,
    number,
    label: field.isRepeated ? 'LABEL_REPEATED' : 'LABEL_OPTIONAL',
    type: `TYPE_${type.toUpperCase()}`,
    typeName: reference?.fullName,
    options: field.isNumber ? { jstype: 'JS_NUMBER' } : undefined,
    oneofIndex: oneof === undefined ? undefined : oneofs.indexOf(oneof),
    jsonName: name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
  };
}

function describeEnum({ name, values }: ProtoEnum): object {
  return { name, value: values.map((value, number) => ({ name: value, number })) };
}

function describeMethod(method: ProtoMethod): object {
  return {
    name: method.name,
    inputType: method.request.fullName,
    outputType: method.response.fullName,
    clientStreaming: method.streamsRequests || undefined,
    serverStreaming: method.streamsResponses || undefined,
  };
}
