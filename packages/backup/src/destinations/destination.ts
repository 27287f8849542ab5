// Where backups are stored. Paths are relative, with forward slashes. Methods throw `IoError`, with
// the code `disk-full` if there is no space.

import { IoError } from "@sampan/env";
import { forEachConcurrently, Semaphore } from "@sampan/env/async";

const callsAtOnce = 16;
const removalsAtOnce = 64;

/** `denied`: the permissions, key or storage class of the file prevent reading it. */
export type ReadableSize = number | null | "denied";

export interface Destination {
  /** The directory or URL, for messages. */
  readonly name: string;
  /** Creates or replaces a file. It appears whole or not at all, also if `content` throws. */
  write(path: string, content: Uint8Array | SizedStream): Promise<void>;
  /** Returns null if the file does not exist. The caller must iterate over the result. */
  read(path: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Returns null if the file does not exist. */
  size(path: string): Promise<number | null>;
  /** Like `size`, and also tests that the file can be read. Absent if every file can. */
  readableSize?(path: string): Promise<ReadableSize>;
  /**
   * Yields the path of every file below a folder, in any order. `folder` is "" or ends with "/". Of a
   * subfolder that is more than `depth` levels down, it may leave out all files but one.
   */
  list(folder: string, depth?: number): AsyncIterable<string>;
  /** Idempotent. */
  remove(path: string): Promise<void>;
  /**
   * Makes all earlier writes and removals durable, also those of a process that was killed. With a path,
   * it need do so only for that file.
   */
  sync(path?: string): Promise<void>;
  /**
   * Frees the space of interrupted writes, either below `log/` or elsewhere. Only writes of empty files
   * may run there at the same time.
   */
  removePartialWrites(area?: "log"): Promise<void>;
  /** Returns null unless the destination has a cheaper way to handle many small files. */
  batches?(): Promise<Batches | null>;
  close(): void;
}

/** A directory or a bucket itself, which can also read a part of a file. */
export interface RangedDestination extends Destination {
  /** The range is not empty. The result is shorter if the file ends inside it. */
  read(path: string, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | null>;
}

export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

export interface Batches {
  /** Like `readableSize` for each path. */
  sizes(paths: readonly string[]): Promise<ReadableSize[]>;
  /** Like `write` for each file. After a failure, some of them may have been written. */
  write(files: readonly { readonly path: string; readonly content: Uint8Array }[]): Promise<void>;
  /** Returns null for a file that cannot be read or has another size. */
  read?(
    files: readonly { readonly path: string; readonly bytes: number }[],
  ): Promise<(Uint8Array | null)[]>;
}

export function readableSizeOf(destination: Destination, path: string): Promise<ReadableSize> {
  return destination.readableSize?.(path) ?? destination.size(path);
}

/** Returns the destination's own batches, or ones that make a call for each file. */
export async function batchesOf(destination: Destination): Promise<Batches> {
  const calls = new Semaphore(callsAtOnce);
  return (
    (await destination.batches?.()) ?? {
      async sizes(paths) {
        const sizes: ReadableSize[] = paths.map(() => null);
        await forEachConcurrently(paths, callsAtOnce, async (path, index) => {
          sizes[index] = await calls.run(1, () => readableSizeOf(destination, path));
        });
        return sizes;
      },
      write: (files) =>
        forEachConcurrently(files, callsAtOnce, ({ path, content }) =>
          calls.run(1, () => destination.write(path, content)),
        ),
    }
  );
}

export async function removeEach(
  destination: Destination,
  paths: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  const batch: string[] = [];
  const removeBatch = () =>
    forEachConcurrently(batch.splice(0), removalsAtOnce, (path) => destination.remove(path));
  for await (const path of paths) if (batch.push(path) === removalsAtOnce) await removeBatch();
  await removeBatch();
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
