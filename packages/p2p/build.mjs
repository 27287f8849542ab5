// Compiles the optional transfer addon (ADR 0064). It links only the C library, and calls the OpenSSL
// that Node has loaded.
//
//   node packages/p2p/build.mjs [--directory DIR]

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, realpathSync, renameSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const directory = join(here, "build");
mkdirSync(directory, { recursive: true });
const path = join(directory, "sampan_transfer.node");
const sources = readdirSync(join(here, "native")).filter((name) => name.endsWith(".c"));
const headers = createRequire(import.meta.url)("node-api-headers").include_dir;
const openssl = join(realpathSync(process.execPath), "../../include/node");
const flags = "-x c -std=c11 -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -O2 -fPIC -fvisibility=hidden -pthread -Wall -Wextra -DNAPI_VERSION=8 -shared -Wl,--as-needed -Wl,-z,relro,-z,now,-z,nodelete";
const files = sources.map((name) => join(here, "native", name));
spawnSync("g++", [...flags.split(" "), "-I", headers, "-I", openssl, ...files, "-o", `${path}.new`], { stdio: "inherit" });
if (existsSync(`${path}.new`)) renameSync(`${path}.new`, path);
