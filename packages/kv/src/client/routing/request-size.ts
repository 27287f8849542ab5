// hot path
// Estimates the encoded size of a request, closely enough to bound a frame.

interface Row {
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
}

/** The protocol's field names for keys, values and rows. */
interface Request extends Row {
  readonly keys?: readonly Uint8Array[];
  readonly pairs?: readonly Row[];
  readonly mutations?: readonly Row[];
}

export function requestBytes(request: object): number {
  const { key, value, keys, pairs, mutations } = request as Request;
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  if (keys !== undefined) for (const { length } of keys) bytes += length;
  const rows = pairs ?? mutations;
  if (rows === undefined) return bytes;
  for (const row of rows) bytes += (row.key?.length ?? 0) + (row.value?.length ?? 0);
  return bytes;
}
