// Gap records for purged events. A gap stores the hash of its last purged event, so the rest of the
// hash chain can still be verified. Events that are missing without a gap record indicate
// corruption.
//
//   gap   version ‖ first:varint ‖ hash:32     events first … seq (its key) are gone; hash is that of seq

import type { Reader, Transaction } from "@sampan/kv/txn";
import { eventGapKey, eventGapsRange, readKey } from "../meta/keys.ts";
import { RecordReader, RecordWriter } from "../meta/record-bytes.ts";
import type { ChainLink } from "./event.ts";

const gapVersion = 1;

export interface Gap {
  readonly first: number;
  readonly last: ChainLink;
}

/** Returns the first gap that ends at or after sequence number `seq`. */
async function findGap(reader: Reader, seq: number): Promise<Gap | null> {
  const [entry] = await reader.scan(eventGapsRange(seq), { limit: 1 });
  if (entry === undefined) return null;
  const record = new RecordReader(entry.value, gapVersion);
  const first = record.varint();
  return { first, last: { seq: Number(readKey(entry.key).u64()), hash: record.rest() } };
}

/** Returns where the last run without a gap starts, among the events from `first` to `last`. */
export async function findDenseStart(reader: Reader, first: number, last: number): Promise<number> {
  // A binary search whose first probe settles the case without gaps.
  let [low, high] = [first, last + 1];
  for (let probe = first; low < high; probe = Math.floor((low + high) / 2)) {
    const gap = await findGap(reader, probe);
    if (gap === null || gap.first > last) high = probe;
    else low = gap.last.seq + 1;
  }
  return high;
}

/** Returns the end of the gap that starts right after `link`, or `link` if there is no such gap. */
export async function passGap(reader: Reader, link: ChainLink): Promise<ChainLink> {
  const gap = await findGap(reader, link.seq + 1);
  return gap?.first === link.seq + 1 ? gap.last : link;
}

/** Stores the gap, merged with any adjacent gaps. */
export async function putGap(transaction: Transaction, gap: Gap): Promise<void> {
  const before = gap.first === 1 ? null : await findGap(transaction, gap.first - 1);
  const isJoined = before !== null && before.last.seq === gap.first - 1;
  if (isJoined) transaction.delete(eventGapKey(before.last.seq));
  const first = isJoined ? before.first : gap.first;
  const following = await findGap(transaction, gap.last.seq + 1);
  const { seq, hash } = following?.first === gap.last.seq + 1 ? following.last : gap.last;
  const writer = new RecordWriter(gapVersion);
  writer.varint(first);
  writer.raw(hash);
  transaction.put(eventGapKey(seq), writer.finish());
}
