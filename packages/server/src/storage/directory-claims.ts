// The claims on a blob directory (blob-claims.ts): one
// empty file each in DIR/blobs/sampan.claims/.

import { mkdir, open, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { syncDirectory } from "@sampan/env/files";
import { type ClaimList, claimsName, isClaimId } from "@sampan/registry/blobs";

export function directoryClaims(blobs: string): ClaimList {
  const directory = join(blobs, claimsName);
  const fail = (error: unknown): never => {
    const code = ["ENOSPC", "EDQUOT"].includes(errorCode(error) ?? "") ? "disk-full" : "io";
    throw new IoError(code, `cannot access ${directory}: ${errorMessage(error)}`, error);
  };
  async function add(id: string): Promise<void> {
    await mkdir(directory, { recursive: true, mode: 0o750 });
    const file = await open(join(directory, id), "w", 0o640);
    await file.sync().finally(() => file.close());
    await syncDirectory(directory);
    await syncDirectory(blobs);
  }
  return {
    list: () =>
      readdir(directory).then(
        (names) => names.filter(isClaimId),
        (error: unknown) => (errorCode(error) === "ENOENT" ? [] : fail(error)),
      ),
    add: (id) => add(id).catch(fail),
    remove: (id) => rm(join(directory, id), { force: true }).catch(fail),
  };
}
