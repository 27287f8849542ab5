// The archive's version of @sampan/rocksdb/load.mjs. It loads the addon from lib/, and never compiles.

import { createRequire } from "node:module";

export async function loadAddon() {
  return createRequire(import.meta.url)("../../../../../sampan_rocksdb.node");
}
