// Locates the real advisories and package databases that some tests use. They are not part of this
// repository, and are read from `../shared`, next to the clone.

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const directory = "../shared/data/scanning-and-signing/";

export function sharedPath(path: string): string {
  return fileURLToPath(new URL(`../../../../${directory}${path}`, import.meta.url));
}

/** Test options that report a skip if the data is missing. */
export function needsSharedData(...folders: string[]): { skip: string | false } {
  const missing = folders.find((folder) => !existsSync(sharedPath(folder)));
  return { skip: missing !== undefined && `needs ${directory}${missing}/` };
}
