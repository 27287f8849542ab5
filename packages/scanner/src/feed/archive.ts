// Reads the records of `all.zip` one at a time. yauzl parses the directory. The entries are inflated
// here, because a stream for each costs more than parsing it, and yauzl does not check the CRC.

import { fstatSync, readSync } from "node:fs";
import { constants, crc32, inflateRawSync } from "node:zlib";
import { errorMessage } from "@sampan/env";
import yauzl from "yauzl";
import { ScanError } from "../model.ts";
import { archiveName, isRecordFile } from "./file-names.ts";

export interface RecordFile {
  readonly name: string;
  /** The uncompressed size. `read` fails if the content is larger. */
  readonly bytes: number;
  /** The CRC-32 of the content. An archive has it without reading the content. */
  crc(): number;
  read(): Promise<Buffer>;
}

export interface RecordFiles {
  /** No fewer than the number of files. */
  readonly total: number;
  readonly files: AsyncIterable<RecordFile> | Iterable<RecordFile>;
}

/** yauzl's own reader makes three round trips to the thread pool for each entry. */
class SyncReader extends yauzl.RandomAccessReader {
  readonly #fd: number;

  constructor(fd: number) {
    super();
    this.#fd = fd;
  }

  // biome-ignore lint/complexity/useMaxParams: yauzl defines the signature.
  override read(
    buffer: Buffer,
    offset: number,
    length: number,
    position: number,
    callback: (error: Error | null, bytesRead?: number) => void,
  ): void {
    try {
      process.nextTick(callback, null, readSync(this.#fd, buffer, offset, length, position));
    } catch (error) {
      process.nextTick(callback, error);
    }
  }
}

/** The caller owns `fd`. A damaged directory throws a `ScanError`; a damaged entry fails its `read`. */
export async function openArchive(fd: number): Promise<RecordFiles> {
  // No name is used as a path, and yauzl's checks would end the listing at one odd entry.
  const options = { autoClose: false, decodeStrings: false, validateEntrySizes: false };
  const zip = await yauzl
    .fromRandomAccessReaderPromise(new SyncReader(fd), fstatSync(fd).size, options)
    .catch(throwDamaged);
  return { total: zip.entryCount, files: filesOf(fd, zip) };
}

/** Like `openArchive`, for a caller that does not need the number of files. */
export async function* readArchive(fd: number): AsyncGenerator<RecordFile> {
  yield* (await openArchive(fd)).files;
}

async function* filesOf(fd: number, zip: yauzl.ZipFile): AsyncGenerator<RecordFile> {
  try {
    for await (const entry of zip.eachEntry()) {
      const name = entry.fileNameRaw.toString("utf8");
      if (!isRecordFile(name)) continue;
      const read = () => readEntry(fd, zip, entry);
      yield { name, bytes: entry.uncompressedSize, crc: () => entry.crc32, read };
    }
  } catch (error) {
    throwDamaged(error);
  }
}

function throwDamaged(error: unknown): never {
  throw new ScanError(`${archiveName} is damaged or truncated: ${errorMessage(error)}`);
}

async function readEntry(fd: number, zip: yauzl.ZipFile, entry: yauzl.Entry): Promise<Buffer> {
  const { compressionMethod, compressedSize, uncompressedSize } = entry;
  if (entry.isEncrypted() || (compressionMethod !== 0 && compressionMethod !== 8)) {
    throw new Error("it is encrypted or not compressed with deflate");
  }
  if (compressedSize > 2 * uncompressedSize + 1024) throw new Error("its sizes do not agree");
  const { fileDataStart } = await zip.readLocalFileHeaderPromise(entry, { minimal: true });
  const stored = readExactly(fd, fileDataStart, compressedSize);
  const maxOutputLength = Math.max(1, uncompressedSize);
  // One output buffer of the right size. zlib's default allocates 16 KiB for every record.
  const options = {
    maxOutputLength,
    chunkSize: Math.max(constants.Z_MIN_CHUNK, maxOutputLength + 1),
  };
  const bytes = compressionMethod === 0 ? stored : inflateRawSync(stored, options);
  if (crc32(bytes) !== entry.crc32) throw new Error("its checksum does not match");
  return bytes;
}

export function readExactly(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (readSync(fd, bytes, 0, length, offset) < length) throw new ScanError("the file ends early");
  return bytes;
}
