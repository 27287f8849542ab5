// Runs the tests of the RocksDB, sendfile and transfer addons, compiled with the address, leak and
// undefined-behaviour sanitizers. Node and librocksdb are not: what they do with memory is seen
// only where it is malloc's or ours.
//
//   npm run soak -- asan, or in a built clone: node packages/rocksdb/asan.mjs [PART…]

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildAddon as buildSendfileAddon } from "../env/build.mjs";
import { buildAddon as buildTransferAddon } from "../p2p/build.mjs";
import { buildAddon } from "./build.mjs";

const runner = fileURLToPath(new URL("../../tools/dist/test.js", import.meta.url));
const parts = ["packages/rocksdb/", "sendfile", "p2p/src/transfer/", "data-streams", "hashing"];
// Node leaves at its end what it needs no more, and V8 keeps tagged pointers that no leak checker
// follows. A leak of ours has a frame of ours.
const leaksOfOthers = ["leak:node::", "leak:v8::", "leak:uv_", "leak:napi_", "leak:libc.so"];

const { path } = await buildAddon({ sanitize: true });
const work = mkdtempSync(join(tmpdir(), "rocksdb-asan-"));
const suppressions = join(work, "leaks");
writeFileSync(suppressions, `${leaksOfOthers.join("\n")}\n`);
const named = process.argv.slice(2);
const result = spawnSync(
  process.execPath,
  [runner, "--isolate", ...(named.length > 0 ? named : parts)],
  {
    stdio: "inherit",
    env: {
      ...process.env,
      LD_PRELOAD: sanitizerLibrary(),
      SAMPAN_ROCKSDB_ADDON: path,
      SAMPAN_SENDFILE_ADDON: buildSanitized(buildSendfileAddon),
      SAMPAN_TRANSFER_ADDON: buildSanitized(buildTransferAddon),
      ASAN_OPTIONS: "detect_leaks=1:detect_stack_use_after_return=1:check_initialization_order=1",
      LSAN_OPTIONS: `suppressions=${suppressions}:print_suppressions=0`,
      UBSAN_OPTIONS: "halt_on_error=1:print_stacktrace=1",
    },
  },
);
rmSync(work, { recursive: true });
process.exitCode = result.status ?? 1;

/** @param {typeof buildTransferAddon} build */
function buildSanitized(build) {
  const built = build({ sanitize: true, directory: work });
  if ("skipped" in built) throw new Error(built.skipped);
  return built.path;
}

/** Must be loaded before everything else, which only a preload does: Node is not linked with it. */
function sanitizerLibrary() {
  const found = spawnSync("g++", ["-print-file-name=libasan.so"], { encoding: "utf8" });
  return found.stdout.trim();
}
