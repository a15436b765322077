/** Booleans as Go's strconv.ParseBool reads them, and therefore etcd and etcdctl. */

/** Parses a boolean. Returns undefined for any other text. */
export function parseGoBoolean(text: string): boolean | undefined {
  if (['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'FALSE', 'false', 'False'].includes(text)) return false;
  return undefined;
}
