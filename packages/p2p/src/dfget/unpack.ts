// Saves the files in a verified tar archive below a directory. It creates only directories and regular
// files, so no entry can lead a later one out of that directory.

import { createReadStream } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import {
  ByteReader,
  decompress,
  paddingBytes,
  readTarEntry,
  type TarEntry,
} from "@sampan/oci/layers";
import { checkedPath } from "./artifact-files.ts";
import { computeDigest } from "./digest.ts";
import { checkOutput, explainDiskError, hasDigest, otherContent } from "./output.ts";
import type { TreeWriter } from "./tree-writer.ts";

export interface Unpacking {
  readonly archive: string;
  readonly directory: string;
  readonly overwrite: boolean;
  readonly writer: TreeWriter;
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
        if (entry.flag === "5") await mkdir(output, { recursive: true });
        else yield await save(job, { ...entry, output, content }, signal);
      }
      for await (const _ of content());
      await input.read(paddingBytes(entry.size));
    }
  } finally {
    stream.destroy();
  }
}

interface Entry extends Pick<TarEntry, "flag" | "mode" | "size" | "records"> {
  readonly output: string;
  content(): AsyncIterable<Uint8Array>;
}

async function save(
  { overwrite, writer }: Unpacking,
  { content, flag, mode, output, records, size }: Entry,
  signal: AbortSignal,
): Promise<Unpacked> {
  const isSparse = records.keys().some((key) => key.startsWith("GNU.sparse."));
  if (!"07".includes(flag) || isSparse) {
    return { output, kind: "failed", reason: "dfget unpacks no links, devices or sparse files" };
  }
  try {
    await checkOutput(output, overwrite);
    await mkdir(dirname(output), { recursive: true });
    await writer.write({
      output,
      overwrite,
      content: content(),
      isExecutable: (mode & 0o100) !== 0,
    });
    return { output, kind: "saved", bytes: size };
  } catch (thrown) {
    const error = explainDiskError(thrown, output);
    if (!(error instanceof IoError)) throw error;
    if (errorCode(error) !== "exists")
      return { output, kind: "failed", reason: errorMessage(error) };
    const value = await computeDigest("sha256", content());
    if (await hasDigest(output, { algorithm: "sha256", value }, signal))
      return { output, kind: "exists" };
    return { output, kind: "failed", reason: otherContent };
  }
}
