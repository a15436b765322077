/** The progress of long work on a store. Re-exported by include/kvstore.ts. */

/** How far a pass over the store has got, in bytes of the store. Both are estimates. */
export type PassProgress = { readonly doneBytes: number; readonly totalBytes: number };

/** Where an ascending pass continues. */
export type PassPosition = {
  /** One of Table (byte-map.ts). */
  readonly table: number;
  readonly from: Buffer;
  /** The key before which the pass ends, if that is not the end of the table. */
  readonly to?: Buffer;
  readonly progress?: PassProgress;
};
