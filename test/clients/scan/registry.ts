// A registry of its own for the scan checks, which need the feed and set policies that would affect
// the other clients.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { Bench } from "../client.ts";
import { startSampan } from "../registry/registry-under-test.ts";
import { type Api, createApi } from "./api.ts";
import { advisoryFolder } from "./trivy.ts";

export async function startScanningRegistry(given: Bench): Promise<{ bench: Bench; api: Api }> {
  const host = await freeAddress();
  const folder = join(given.folder, "registry");
  await mkdir(folder);
  const registry = await startSampan(folder, {
    listen: host,
    host,
    authority: null,
    environment: { SAMPAN_ADVISORY_FEED: advisoryFolder, SAMPAN_ADVISORY_MAX_AGE: "36500d" },
  });
  given.atEnd(registry.stop);
  return { bench: { ...given, registry }, api: createApi(host, registry.password) };
}
