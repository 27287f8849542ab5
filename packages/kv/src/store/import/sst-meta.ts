// How an importer identifies a file, and the region that it is for.

import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { DownloadRequest, SSTMeta } from "../../proto/import-sstpb.ts";
import type { Context } from "../../proto/kvrpcpb.ts";

export type Download = DownloadRequest & { readonly sst: SSTMeta };

export const uuidBytes = 16;

export function fileId({ uuid }: SSTMeta): string {
  return Buffer.from(uuid).toString("hex");
}

export function epochError(
  { regionEpoch, regionId }: Pick<SSTMeta, "regionEpoch" | "regionId">,
  context: Context | null,
): Draft<RegionError> | null {
  if (regionId === context?.regionId && regionEpoch?.version === context.regionEpoch?.version) {
    return null;
  }
  return { message: "the file was written for another version of the region", epochNotMatch: {} };
}
