/** The progress of long work on a store. Re-exported by include/kvstore.ts. */

/** How far a pass over the store has got, in bytes of the store. Both are estimates. */
export type PassProgress = { readonly doneBytes: number; readonly totalBytes: number };
