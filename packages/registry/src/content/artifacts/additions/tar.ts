// Finds a file in a small in-memory tar archive.

import { buffer } from "node:stream/consumers";

/** The search gives other requests no turn, so it must be short. */
export const tarEntriesMax = 10_000;
const extendedHeaderMiBMax = 2;
/** Old tar programs write no format marker. tar-stream's types lack this option. */
const tarOptions: object = { allowUnknownFormat: true };

export interface Exceeded {
  /** Completes "the archive has over". */
  readonly limit: string;
}

/**
 * Returns the first regular file whose name `takes` accepts, or null if there is none. The limits apply
 * to the archive up to that file.
 */
export async function findInTar(
  archive: Buffer,
  takes: (name: string) => boolean,
): Promise<Buffer | Exceeded | "damaged" | null> {
  const { guardTarStream, LayerError } = await import("@sampan/oci/layers");
  const entries = (await import("tar-stream")).extract(tarOptions);
  guardTarStream(entries, extendedHeaderMiBMax * 1024 * 1024);
  entries.end(archive);
  let count = 0;
  try {
    for await (const entry of entries) {
      count += 1;
      if (count > tarEntriesMax) return { limit: `${tarEntriesMax} entries` };
      if (entry.header.type === "file" && takes(entry.header.name)) return await buffer(entry);
      entry.resume();
    }
    return null;
  } catch (error) {
    if (!(error instanceof LayerError)) return "damaged";
    return { limit: `${extendedHeaderMiBMax} MiB of PAX and long-name headers` };
  }
}
