// Reads the rows of a `Write` stream, checks them, and cuts them into chunks of one Raft entry each.

import { type Key, type Timestamp, timestampMax } from "../../core/index.ts";
import { type Pair, PairOp, WriteBatch, type WriteRequest } from "../../proto/import-sstpb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import { keySizeError } from "../key-size.ts";
import { writeBytesMaxDefault } from "../write-limits.ts";

/** Both limits are small, so that an ingest does not delay other requests. */
const chunkBytesMax = 256 * 1024;
const chunkRowsMax = 1_024;

/** A large row is alone in its chunk, so that only the limit of every write applies to it. */
export function fitsInChunk(rows: number, bytes: number, rowBytes: number): boolean {
  return rows === 0 || (rows < chunkRowsMax && bytes + rowBytes <= chunkBytesMax);
}

export interface StagedRows {
  readonly first: Key;
  readonly last: Key;
  readonly rows: number;
  readonly newestTs: Timestamp;
}

/** Passes each chunk, an encoded `WriteBatch`, to `stage`. Returns null if there are no rows. */
export async function stageRows(
  requests: AsyncIterable<WriteRequest>,
  stage: (chunk: Uint8Array) => Promise<void>,
): Promise<StagedRows | null> {
  let first: Key | null = null;
  let last: Key | null = null;
  let rows = 0;
  let newestTs = 0n;
  let chunk = { commitTs: 0n, pairs: [] as Pair[], bytes: 0 };
  const flush = async (commitTs: Timestamp): Promise<void> => {
    if (chunk.pairs.length > 0) await stage(WriteBatch.encode(chunk));
    chunk = { commitTs, pairs: [], bytes: 0 };
  };
  for await (const { batch } of requests) {
    if (batch === null) throw invalid("only the first message may describe the file");
    const { commitTs, pairs } = batch;
    if (commitTs === 0n || commitTs === timestampMax) throw invalid("a batch needs a commit_ts");
    if (commitTs !== chunk.commitTs) await flush(commitTs);
    if (commitTs > newestTs) newestTs = commitTs;
    for (const pair of pairs) {
      checkPair(pair, last);
      first ??= Buffer.from(pair.key);
      last = pair.key;
      rows += 1;
      const rowBytes = pair.key.length + pair.value.length;
      if (!fitsInChunk(chunk.pairs.length, chunk.bytes, rowBytes)) await flush(commitTs);
      chunk.pairs.push(pair);
      chunk.bytes += rowBytes;
    }
  }
  await flush(0n);
  return first === null || last === null
    ? null
    : { first, last: Buffer.from(last), rows, newestTs };
}

function checkPair({ key, op, value }: Pair, previous: Key | null): void {
  if (op !== PairOp.put && op !== PairOp.delete) throw invalid(`unknown operation ${op}`);
  if (key.length === 0) throw invalid("a key is empty");
  if (previous !== null && Buffer.compare(previous, key) >= 0) {
    throw invalid("the keys must be in strictly ascending order");
  }
  const tooLarge = keySizeError(key, null);
  if (tooLarge !== null) throw invalid(tooLarge);
  const bytes = key.length + value.length;
  if (bytes > writeBytesMaxDefault) {
    throw invalid(`a row has ${bytes} bytes; the limit is ${writeBytesMaxDefault}`);
  }
}

export function invalid(reason: string): CallRefused {
  return new CallRefused("invalid-argument", `cannot import: ${reason}`);
}
