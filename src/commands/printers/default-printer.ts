/** The default printer, which supports nothing. A format overrides only what it supports. */

import { assert } from '../../base/assert.ts';
import type { Printer, ResponseKind, ResponsePrinters } from './printer.ts';
import { createSimplePrinter } from './simple-printer.ts';

/** Completes a format's printer, and lists the responses that it leaves out as unsupported. */
export function withDefaultPrinter(own: Partial<ResponsePrinters>): Printer {
  const fail = (): void => assert(false, 'the output format supports this response');
  // The simple format has a method for every response.
  const { unsupported: _, ...defaults } = createSimplePrinter(fail, fail);
  const unsupported = (Object.keys(defaults) as ResponseKind[]).filter((kind) => !(kind in own));
  return { ...defaults, ...own, unsupported };
}
