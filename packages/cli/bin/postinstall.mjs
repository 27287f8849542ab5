// Compiles the addons when the package is installed. A failure does not fail the install: agents,
// supernodes and client commands do not use RocksDB, and the other addons are optional.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundled, isClone } from "./compiled.cjs";

// In a clone, `npm run build` compiles the addons. They all need Linux.
if (!isClone && process.platform === "linux") {
  await compile("env", "blobs will be sent without sendfile");
  await compile("p2p", "P2P transfers will need more CPU time");
  await compile("rocksdb", "the RocksDB addon will be built on first use");
}

async function compile(workspace, otherwise) {
  try {
    const build = join(bundled, "@sampan", workspace, "build.mjs");
    const { buildAddon } = await import(pathToFileURL(build).href);
    const { skipped } = await buildAddon();
    if (skipped !== undefined) console.error(`sampan: ${otherwise}: ${skipped}`);
  } catch (error) {
    console.error(`sampan: ${otherwise}: ${error.message}`);
  }
}
