// Where backups are stored. Paths are relative, with forward slashes. Methods throw `IoError`, with
// the code `disk-full` if there is no space.

import { IoError } from "@sampan/env";

export interface Destination {
  /** The directory or `s3://` URL, for messages. */
  readonly name: string;
  /** Creates or replaces a file. It appears whole or not at all, also if `content` throws. */
  write(path: string, content: Uint8Array | SizedStream): Promise<void>;
  /** Returns null if the file does not exist. The caller must iterate over the result. */
  read(path: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Returns null if the file does not exist. */
  size(path: string): Promise<number | null>;
  /** Yields the path of every file below a folder, in any order. `folder` is "" or ends with "/". */
  list(folder: string): AsyncIterable<string>;
  /** Idempotent. */
  remove(path: string): Promise<void>;
  /** Makes all earlier writes and removals durable, also those of a process that was killed. */
  sync(): Promise<void>;
  /** Frees the space of interrupted writes. Only writes of empty files may run at the same time. */
  removePartialWrites(): Promise<void>;
  close(): void;
}

export interface SizedStream {
  readonly bytes: number;
  readonly stream: AsyncIterable<Uint8Array>;
}

/** Returns null if the file does not exist. Throws `corrupt` if it is larger than `bytesMax`. */
export async function readWhole(
  destination: Destination,
  path: string,
  bytesMax: number,
): Promise<Buffer | null> {
  const stream = await destination.read(path);
  if (stream === null) return null;
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of stream) {
    bytes += piece.byteLength;
    if (bytes > bytesMax) throw new IoError("corrupt", `${path} is larger than ${bytesMax} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
