// Reads and writes files of a log backup that fit in memory.

import { IoError } from "@sampan/env";
import type { LogStorage } from "../backup/storage.ts";

/** Returns null if the file does not exist. Throws `corrupt` if it has more than `bytesMax`. */
export async function readWhole(
  storage: LogStorage,
  name: string,
  bytesMax: number,
  range?: { readonly start: number; readonly end: number },
): Promise<Buffer | null> {
  const stream = await storage.read(name, range);
  if (stream === null) return null;
  const pieces: Uint8Array[] = [];
  let room = bytesMax;
  for await (const piece of stream) {
    room -= piece.length;
    if (room < 0) throw new IoError("corrupt", `the file ${name} has more than ${bytesMax} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

export function writeWhole(
  storage: LogStorage,
  name: string,
  pieces: readonly Uint8Array[],
): Promise<void> {
  async function* stream(): AsyncGenerator<Uint8Array> {
    yield* pieces;
  }
  const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  return storage.write(name, { bytes, stream: stream() });
}
