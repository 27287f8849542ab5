// Finds a file in a small in-memory tar archive.

import { buffer } from "node:stream/consumers";

/** The search gives other requests no turn, so it must be short. */
export const tarEntriesMax = 10_000;
/** Old tar programs write no format marker. tar-stream's types lack this option. */
const tarOptions: object = { allowUnknownFormat: true };

/**
 * Returns the first regular file whose name `takes` accepts, or null if there is none. An archive with
 * too many entries before that file counts as damaged.
 */
export async function findInTar(
  archive: Buffer,
  takes: (name: string) => boolean,
): Promise<Buffer | "damaged" | null> {
  const entries = (await import("tar-stream")).extract(tarOptions);
  // Ignore global PAX headers. tar-stream would copy one for each later PAX header,
  // so an archive of less than 1 MiB could block the process for minutes.
  Object.defineProperty(entries, "_paxGlobal", { get: () => null, set: () => {} });
  entries.end(archive);
  let count = 0;
  try {
    for await (const entry of entries) {
      count += 1;
      if (count > tarEntriesMax) return "damaged";
      if (entry.header.type === "file" && takes(entry.header.name)) return await buffer(entry);
      entry.resume();
    }
    return null;
  } catch {
    return "damaged";
  }
}
