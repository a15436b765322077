/**
 * Codec for a configuration, as the last field of a body.
 * Byte table: docs/internals/protocol.md#configuration.
 */

import type { Configuration } from '../../../include/node.ts';
import { decodeConfiguration, encodeConfiguration } from '../../base/configuration.ts';
import { type BodyReader, malformed } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** Encodes a configuration into the open frame. It must be the last field. */
export function putConfiguration(writer: FrameWriter, configuration: Configuration): void {
  writer.bytes(encodeConfiguration(configuration));
}

/** Reads the rest of an open body as a configuration. @throws KvorumError FrameMalformed */
export function readConfiguration(body: BodyReader): Configuration {
  const configuration = decodeConfiguration(body.rest());
  if (configuration === undefined) throw malformed('configuration', 'cannot be decoded');
  return configuration;
}
