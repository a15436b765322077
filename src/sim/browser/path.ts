/** Browser shim for the parts of `node:path` that simulated nodes use on their in-memory disks. */

export function join(...parts: readonly string[]): string {
  return parts.join('/');
}

export function dirname(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}
