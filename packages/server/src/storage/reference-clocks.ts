// Lists the clocks of the stores, which a registry compares with its own.

import type { ReferenceClock } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import type { BlobStoreState } from "./blob-store.ts";
import type { Records } from "./records.ts";

export function listReferenceClocks(
  config: Config,
  { database }: Records,
  { name, readClock }: BlobStoreState,
): ReferenceClock[] {
  // Any other address may lead to a container on this host.
  const isAws =
    config.s3Endpoint === null &&
    !Object.keys(process.env).some((variable) => variable.startsWith("AWS_ENDPOINT_URL"));
  return [
    ...(database ? [{ name: database.address, isSeparate: false, read: database.readClock }] : []),
    ...(readClock ? [{ name, isSeparate: isAws, read: async () => readClock() }] : []),
  ];
}
