// Lists the files of a folder.

import { readdirSync } from "node:fs";
import { join } from "node:path";

/** Returns the paths of the regular files at any depth. Does not follow links. */
export function filesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() ? [path] : [];
  });
}
