// The three forms in which records reach the converter. Reading them blocks the thread.

import { opendirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { openArchive, type RecordFile, type RecordFiles, readExactly } from "./archive.ts";
import { isRecordFile } from "./file-names.ts";

export interface Slice {
  readonly name: string;
  readonly offset: number;
  readonly bytes: number;
}

export type Input =
  | { readonly type: "archive"; readonly fd: number }
  | {
      readonly type: "files";
      readonly folder: string;
      readonly count: number;
      readonly bytes: number;
    }
  /** Downloaded records, one after the other in a file. */
  | { readonly type: "slices"; readonly fd: number; readonly slices: readonly Slice[] };

export async function openInput(input: Input): Promise<RecordFiles> {
  if (input.type === "archive") return openArchive(input.fd);
  if (input.type === "files") return { total: input.count, files: filesIn(input.folder) };
  return { total: input.slices.length, files: slicesOf(input.fd, input.slices) };
}

function* slicesOf(fd: number, slices: readonly Slice[]): Generator<RecordFile> {
  for (const { name, offset, bytes } of slices) {
    yield fileOf(name, bytes, () => readExactly(fd, offset, bytes));
  }
}

function* filesIn(folder: string): Generator<RecordFile> {
  const listing = opendirSync(folder);
  try {
    for (let entry = listing.readSync(); entry !== null; entry = listing.readSync()) {
      if (!isRecordFile(entry.name) || entry.isDirectory()) continue;
      const path = join(folder, entry.name);
      const bytes = regularSize(path);
      yield fileOf(entry.name, bytes ?? 0, () => {
        if (bytes === null) throw new Error("it is not a regular file");
        return readFileSync(path);
      });
    }
  } finally {
    listing.closeSync();
  }
}

/** Returns null for a broken link, and for a pipe or a device, whose reading might never end. */
function regularSize(path: string): number | null {
  try {
    const stats = statSync(path);
    return stats.isFile() ? stats.size : null;
  } catch {
    return null;
  }
}

/** Reads the content again for each use, because a page of these files is in memory at once. */
function fileOf(name: string, bytes: number, read: () => Buffer): RecordFile {
  return { name, bytes, crc: () => crc32(read()), read: async () => read() };
}
