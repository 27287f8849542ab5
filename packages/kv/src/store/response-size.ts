// hot path
// Estimates a response's memory, closely enough to bound it: keys, values and an overhead per row.

import { Encoded } from "../proto/encoded.ts";

/** The overhead of one object and two buffers. */
const rowBytes = 300;

interface Row {
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
}

/** The protocol's field names for values and rows. */
interface Reply {
  readonly data?: Uint8Array;
  readonly batchResponses?: readonly Reply[];
  readonly value?: Uint8Array;
  readonly values?: readonly Uint8Array[];
  readonly pairs?: readonly Row[];
  readonly kvs?: readonly Row[];
  readonly locks?: readonly Row[];
  readonly results?: readonly Row[];
}

export function responseBytes(response: Reply): number {
  if (response instanceof Encoded) {
    return response.chunks.reduce((bytes, chunk) => bytes + chunk.length, rowBytes);
  }
  const rows = response.pairs ?? response.kvs ?? response.locks ?? response.results;
  let bytes = (response.value ?? response.data)?.length ?? 0;
  if (response.batchResponses !== undefined) {
    for (const task of response.batchResponses) bytes += responseBytes(task);
  }
  if (response.values !== undefined) for (const { length } of response.values) bytes += length;
  if (rows === undefined) return bytes;
  for (const { key, value } of rows) {
    bytes += rowBytes + (key?.length ?? 0) + (value?.length ?? 0);
  }
  return bytes;
}
