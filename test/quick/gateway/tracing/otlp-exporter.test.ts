/** The connection to the span collector. */

import { ExportResultCode } from '@opentelemetry/core';
import t from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { OtlpExporter } from '../../../../src/gateway/tracing/otlp-exporter.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { startCollector } from '../../../support/gateway/tracing/collector.ts';

t.test('the exporter connects to a collector that starts after a failed batch', async (t) => {
  const [port = 0] = await freePorts(1);
  const exporter = new OtlpExporter(`127.0.0.1:${port}`, { nowMs: () => 0 }, NO_LOG);
  const send = () => new Promise((resolve) => exporter.export([], ({ code }) => resolve(code)));
  t.equal(await send(), ExportResultCode.FAILED);
  await startCollector(t, port);
  t.equal(await send(), ExportResultCode.SUCCESS);
  await exporter.shutdown();
});
