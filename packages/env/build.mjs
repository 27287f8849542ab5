// Compiles the optional sendfile addon, in a fraction of a second. It links only the C library.
//
//   node packages/env/build.mjs [--directory DIR]

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, realpathSync, renameSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const here = fileURLToPath(new URL(".", import.meta.url));
const compileFlags = [
  "-x",
  "c",
  "-std=c11",
  "-O2",
  "-fPIC",
  "-Wall",
  "-Wextra",
  "-DNAPI_VERSION=8",
];
const linkFlags = ["-shared", "-Wl,--as-needed", "-Wl,-z,relro,-z,now"];
const sanitizeFlags = ["-g", "-fsanitize=address,undefined", "-fno-omit-frame-pointer"];

/**
 * @param {{ sanitize?: boolean, directory?: string }} [options]
 * @returns {string | null} the addon's path, or null if this is not Linux or there is no compiler.
 * @throws {Error} with the compiler's output.
 */
export function buildAddon({ sanitize = false, directory = join(here, "build") } = {}) {
  if (process.platform !== "linux") return null;
  mkdirSync(directory, { recursive: true });
  const path = join(directory, "sampan_sendfile.node");
  // A running process has the old file mapped, so the new one replaces it by a rename.
  const linked = `${path}.${process.pid}`;
  const headers = createRequire(import.meta.url)("node-api-headers").include_dir;
  const flags = [...compileFlags, ...linkFlags, ...(sanitize ? sanitizeFlags : [])];
  const args = [...flags, "-I", headers, join(here, "native", "sendfile.c"), "-o", linked];
  const { error, status, stderr } = spawnSync("g++", args, { encoding: "utf8" });
  if (error?.code === "ENOENT") return null;
  if (status !== 0) throw new Error(`g++ ${args.join(" ")} failed\n${error?.message ?? stderr}`);
  renameSync(linked, path);
  return path;
}

const [, script = ""] = process.argv;
if (existsSync(script) && realpathSync(script) === fileURLToPath(import.meta.url)) {
  const path = buildAddon(parseArgs({ options: { directory: { type: "string" } } }).values);
  console.log(path === null ? "the sendfile addon needs Linux and g++; skipped" : `built ${path}`);
}
