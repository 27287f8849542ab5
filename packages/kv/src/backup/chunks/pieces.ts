// Reads a backup in pieces of about one chunk, and leaves them compressed where it can.

import type { BackupReader, StoredChunk } from "@sampan/backup";
import type { Item } from "@sampan/backup/source";
import { chunkTargetBytes, inflate, type PackedChunk, storedSummary, summarize } from "./codec.ts";

/** Tiny records take much more memory than their bytes. */
const pieceItemsMax = 16_384;

export type Content = PackedChunk | { readonly items: readonly Item[] };

/** Loads a piece. The piece of a stored chunk takes no memory until then. */
export type Piece = () => Promise<Content>;

/** Each call yields the same pieces. */
export async function* readPieces(reader: BackupReader): AsyncGenerator<Piece> {
  if (reader.chunks !== undefined) {
    for await (const chunk of reader.chunks()) yield () => loadChunk(chunk);
    return;
  }
  const pieceOf = (items: readonly Item[]) => async () => ({ items });
  const items: Item[] = [];
  let bytes = 0;
  for await (const batch of reader.items()) {
    for (const item of batch) {
      // A view would keep its whole chunk in memory, even if the log has deleted most of the others.
      if (item.type === "record") {
        items.push({ type: item.type, key: Buffer.from(item.key), value: Buffer.from(item.value) });
        bytes += item.key.length + item.value.length;
      } else items.push(item);
      if (bytes < chunkTargetBytes && items.length < pieceItemsMax) continue;
      yield pieceOf(items.splice(0));
      bytes = 0;
    }
  }
  yield pieceOf(items);
}

async function loadChunk(chunk: StoredChunk): Promise<Content> {
  const compressed = await chunk.compressed();
  // If the chunk cannot be decompressed, `items` fails with its name.
  const summary =
    storedSummary(compressed) ?? (await inflate(compressed).then(summarize, () => null));
  if (summary !== null) return { summary, compressed };
  const items: Item[] = [];
  for await (const batch of chunk.items()) items.push(...batch);
  return { items };
}
