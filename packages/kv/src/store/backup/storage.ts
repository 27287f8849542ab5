// What a backup and a restore need from outside the store. Failures are `IoError`s; the code `refused`
// means that the operator or the storage does not allow the access.

import { IoError } from "@sampan/env";
import type { SstFiles } from "../../engine/sst-files.ts";
import type { StorageBackend } from "../../proto/brpb.ts";

export interface BackupDeps {
  readonly sstFiles: SstFiles;
  /** The caller must close the result. */
  openStorage(backend: StorageBackend | null): Promise<BackupStorage>;
}

/** A directory, or a prefix in a bucket. */
export interface BackupStorage {
  /** Resolves once the file is whole and durable. */
  write(
    name: string,
    content: { readonly bytes: number; readonly stream: AsyncIterable<Uint8Array> },
  ): Promise<void>;
  /** Returns null if the file does not exist. The caller must iterate over the result. */
  read(name: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Returns null if the file does not exist. */
  size(name: string): Promise<number | null>;
  close(): void;
}

function unavailable(): never {
  throw new IoError("invalid", "this store was started without access to backup storage");
}

export const noBackups: BackupDeps = {
  sstFiles: { create: unavailable, open: unavailable },
  openStorage: unavailable,
};
