// Saves the files in a verified tar archive below a directory. It creates only directories and regular
// files, and follows no link that is already there, so no entry can leave that directory.

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { dirname, join } from "node:path";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import {
  ByteReader,
  decompress,
  paddingBytes,
  readTarEntry,
  type TarEntry,
} from "@sampan/oci/layers";
import { foldPath } from "../files/safe-paths.ts";
import { checkedPath } from "./artifact-files.ts";
import { computeDigest, type FileDigest } from "./digest.ts";
import {
  checkFolder,
  checkOutput,
  explainDiskError,
  hasDigest,
  makeFolder,
  otherContent,
} from "./output.ts";
import type { TreeWriter } from "./tree-writer.ts";

/**
 * The content that one run gives to each path, by `foldPath`. An entry's claim resolves when the entry is
 * saved. If that fails, the claim is removed and resolves to null.
 */
export type Claims = Map<string, FileDigest | Promise<FileDigest | null>>;

export interface Unpacking {
  readonly archive: string;
  readonly directory: string;
  readonly overwrite: boolean;
  readonly writer: TreeWriter;
  readonly claims: Claims;
  /** Selects files by their path. */
  readonly include: (path: string) => boolean;
  /** Called for each selected entry, before it is written. It may throw. */
  count(): void;
}

export type Unpacked = { readonly output: string } & (
  | { readonly kind: "saved"; readonly bytes: number }
  | { readonly kind: "exists" }
  | { readonly kind: "failed"; readonly reason: string }
);

const MiB = 1024 * 1024;
const headerBytesMax = MiB;
const expansion = { expansionBytesMax: 1024 * MiB, expansionRatioMax: 100 };

/** Yields the outcome of each file. Throws if the archive is damaged, or has an unsafe name. */
export async function* unpack(job: Unpacking, signal: AbortSignal): AsyncGenerator<Unpacked> {
  const stream = createReadStream(job.archive, { signal, highWaterMark: MiB });
  try {
    const input = new ByteReader(decompress(stream, expansion));
    for (;;) {
      const entry = await readTarEntry(input, headerBytesMax);
      if (entry === null) return;
      let left = entry.size;
      const content = async function* (): AsyncGenerator<Uint8Array> {
        while (left > 0) {
          const chunk = await input.readSome(left);
          left -= chunk.length;
          yield chunk;
        }
      };
      const name = Buffer.from(entry.name, "latin1").toString().replace(/\/$/, "");
      const path = entry.flag === "g" || name === "." ? null : checkedPath(name);
      if (path !== null && job.include(path)) {
        const output = join(job.directory, path);
        job.count();
        if (entry.flag === "5") await makeFolder(job.directory, path);
        else yield await save(job, { ...entry, path, output, content }, signal);
      }
      for await (const _ of content());
      await input.read(paddingBytes(entry.size));
    }
  } finally {
    stream.destroy();
  }
}

interface Entry extends Pick<TarEntry, "flag" | "mode" | "size" | "records"> {
  readonly path: string;
  readonly output: string;
  /** Yields the part that has not been read yet. */
  content(): AsyncIterable<Uint8Array>;
}

async function save(job: Unpacking, entry: Entry, signal: AbortSignal): Promise<Unpacked> {
  const { content, flag, output, path, records } = entry;
  const isSparse = records.keys().some((key) => key.startsWith("GNU.sparse."));
  if (!"07".includes(flag) || isSparse) {
    return { output, kind: "failed", reason: "dfget unpacks no links, devices or sparse files" };
  }
  const key = foldPath(path);
  while (job.claims.has(key)) {
    const claimed = await job.claims.get(key);
    if (!claimed) continue;
    const isSame = (await computeDigest(claimed.algorithm, content())) === claimed.value;
    if (isSame) return { output, kind: "exists" };
    return {
      output,
      kind: "failed",
      reason: "the artifact has two different files with this name",
    };
  }
  const writing = write(job, entry, signal);
  const release = (): null => {
    job.claims.delete(key);
    return null;
  };
  job.claims.set(
    key,
    writing.then(({ digest }) => digest, release),
  );
  try {
    const { isNew } = await writing;
    return isNew ? { output, kind: "saved", bytes: entry.size } : { output, kind: "exists" };
  } catch (thrown) {
    const error = explainDiskError(thrown, output);
    if (!(error instanceof IoError)) throw error;
    return { output, kind: "failed", reason: errorMessage(error) };
  }
}

/** Throws IoError `exists` if the output has other content, and may not be replaced. */
async function write(
  { directory, overwrite, writer }: Unpacking,
  { content, mode, output, path }: Entry,
  signal: AbortSignal,
): Promise<{ readonly digest: FileDigest; readonly isNew: boolean }> {
  // The output may also appear while the entry is being written, and an entry can be read only once.
  const hash = createHash("sha256");
  const hashed = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of content()) {
      hash.update(chunk);
      yield chunk;
    }
  };
  let isNew = true;
  try {
    checkFolder(directory, dirname(path));
    await checkOutput(output, overwrite);
    const isExecutable = (mode & 0o100) !== 0;
    await writer.write({ output, overwrite, content: hashed(), isExecutable });
  } catch (error) {
    if (errorCode(error) !== "exists") throw error;
    isNew = false;
    for await (const _ of hashed());
  }
  const digest = { algorithm: "sha256", value: hash.digest("hex") };
  if (isNew || (await hasDigest(output, digest, signal))) return { digest, isNew };
  throw new IoError("exists", otherContent);
}
