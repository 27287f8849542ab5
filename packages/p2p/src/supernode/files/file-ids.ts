// Gives all requests for one file the same ID. That is the ID which release 0.2.0 gives the first
// of them, so its caches stay valid and its supernodes agree.

import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import { contentKey, idKeys } from "../../files/file-identity.ts";
import type { FileInfo, FileRequest } from "../../files/file-source.ts";
import type { Signer } from "../../identity/identity.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { formatFileId } from "../../wire/file-id.ts";

/** The least recently requested file is forgotten first. */
const filesMax = 10_000;

export interface FileIdsDeps {
  readonly signer: Pick<Signer, "keyedHash">;
  readonly pieces: Pick<PieceStore, "list">;
}

export type FileIdOf = (file: FileRequest, info: FileInfo, sample: string) => Digest;

export function createFileIds({ pieces, signer }: FileIdsDeps): FileIdOf {
  const chosen = new BoundedCache<string, Digest>({ max: filesMax });
  // The ID appears in status pages, so it must not allow guessing the credentials offline.
  const idOf = (key: Uint8Array): Digest => formatFileId(signer.keyedHash(key));

  const choose: FileIdOf = (...request) => {
    const { current, older } = idKeys(...request);
    const id = idOf(current);
    if (older.length === 0) return id;
    const cached = new Set(pieces.list().map(({ digest }) => digest));
    return [id, ...older.map(idOf)].find((each) => cached.has(each)) ?? id;
  };

  return (...request) => {
    const key = Buffer.from(contentKey(...request)).toString("base64");
    const id = chosen.get(key) ?? choose(...request);
    chosen.set(key, id);
    return id;
  };
}
