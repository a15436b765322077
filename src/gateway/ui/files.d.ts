/** The web UI bundle that `scripts/ui.ts` builds from `src/ui/`: file contents by name. */
declare module '#ui' {
  export const files: Readonly<Record<string, string>>;
}

/** The laboratory bundle that `scripts/lab.ts` builds. */
declare module '#lab' {
  export const files: Readonly<Record<string, string>>;
}
