// Finds the repository root, from the sources or from `test/dist`.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

export const root: string = rootAbove(import.meta.dirname);

function rootAbove(folder: string): string {
  if (existsSync(join(folder, "package-lock.json"))) return folder;
  if (dirname(folder) !== folder) return rootAbove(dirname(folder));
  throw new Error("cannot find the repository root: no parent directory has package-lock.json");
}
