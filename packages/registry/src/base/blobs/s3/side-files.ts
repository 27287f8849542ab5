// Side files in a bucket.

import type { Objects } from "@sampan/oci/objects";
import { isSideFileName, type SideFiles, sideFilePath, sideFolderPath } from "../side-files.ts";

export function createBucketSideFiles(objects: Objects, prefix: string): SideFiles {
  return {
    async write(folder, name, bytes) {
      await objects.put(prefix + sideFilePath(folder, name), Buffer.from(bytes));
    },
    read: async (folder, name) => await objects.read(prefix + sideFilePath(folder, name)),
    async list(folder) {
      const root = prefix + sideFolderPath(folder);
      const names: string[] = [];
      for await (const { keys } of objects.pages(root)) {
        names.push(...keys.map((key) => key.slice(root.length)));
      }
      return names.filter(isSideFileName).sort();
    },
    delete: async (folder, name) => await objects.delete(prefix + sideFilePath(folder, name)),
  };
}
