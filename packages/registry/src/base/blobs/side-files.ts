// Named files beside the blobs, in `sampan.FOLDER/`, for facts that must outlive the metadata store.

import { assert } from "@sampan/env";

export type SideFolder = "epochs" | "journal" | "numbers";

/** A file is read and written whole, so it must be small. Methods throw `IoError`. */
export interface SideFiles {
  /** Creates or replaces the file, atomically and durably. */
  write(folder: SideFolder, name: string, bytes: Uint8Array): Promise<void>;
  read(folder: SideFolder, name: string): Promise<Uint8Array | null>;
  /** Returns the names in ascending order. */
  list(folder: SideFolder): Promise<string[]>;
  /** Deleting a missing file is not an error. */
  delete(folder: SideFolder, name: string): Promise<void>;
}

export function isSideFileName(name: string): boolean {
  return /^[0-9a-z][0-9a-z._-]{0,199}$/.test(name);
}

/** Relative to the blob directory or to the bucket's prefix. Ends with a slash. */
export function sideFolderPath(folder: SideFolder): string {
  return `sampan.${folder}/`;
}

export function sideFilePath(folder: SideFolder, name: string): string {
  assert(isSideFileName(name), `invalid name of a side file: ${name}`);
  return sideFolderPath(folder) + name;
}

export function createMemorySideFiles(): SideFiles {
  const files = new Map<string, Uint8Array>();
  return {
    async write(folder, name, bytes) {
      files.set(sideFilePath(folder, name), Buffer.from(bytes));
    },
    read: async (folder, name) => files.get(sideFilePath(folder, name)) ?? null,
    async list(folder) {
      const prefix = sideFolderPath(folder);
      const paths = [...files.keys()].filter((path) => path.startsWith(prefix));
      return paths.map((path) => path.slice(prefix.length)).sort();
    },
    async delete(folder, name) {
      files.delete(sideFilePath(folder, name));
    },
  };
}
