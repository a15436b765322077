/** The labels of form fields, by the name of their parameter, which the node's errors use. */

export const FIELD_LABELS = {
  softKeys: 'Soft keys',
  hardKeys: 'Hard keys',
  softBytes: 'Soft bytes',
  hardBytes: 'Hard bytes',
  requestsPerSecond: 'Requests per second',
  bytesPerSecond: 'Bytes per second',
  watchesMax: 'Open watches',
  depth: 'Prefix depth',
  limit: 'Rows',
} as const;

/** The name of a parameter that has a label. */
export type FieldName = keyof typeof FIELD_LABELS;
