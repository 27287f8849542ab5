// `findWeed` installs SeaweedFS on first use, which fails once the suite has a network with only loopback.

import { mkdir } from "node:fs/promises";
import { findWeed, weedVersion } from "../s3/seaweedfs.ts";
import type { PreparedNeed } from "./client.ts";

/** Makes `--install` install it beforehand. Its own folder holds only the marker. */
export const seaweedFsNeed: PreparedNeed = {
  command: "seaweedfs",
  version: weedVersion,
  whyUnavailable: () => null,
  async prepare(folder) {
    await findWeed();
    await mkdir(folder);
  },
};
