// Compiles the optional transfer addon (ADR 0064). It links only the C library, and calls the OpenSSL
// that Node has loaded.
//
//   node packages/p2p/build.mjs [--directory DIR]

import { existsSync } from "node:fs";
import { join } from "node:path";
// The workspaces are siblings in an installed package too.
import { buildIfMain, buildOptionalAddon } from "../env/optional-addon.mjs";

// An official Node has the headers of its OpenSSL in include/node, and a conda prefix has them in include.
// The compiler searches CPATH before these, and the system's headers after them. /usr/include is left
// out because it would hide the older C library of a release's compiler.
const opensslFlags = ["include/node", "include"]
  .map((folder) => join(process.execPath, "..", "..", folder))
  .filter((folder) => folder !== "/usr/include" && existsSync(join(folder, "openssl", "ssl.h")))
  .flatMap((folder) => ["-isystem", folder]);

const addon = {
  name: "transfer",
  script: import.meta.url,
  flags: [
    "-D_GNU_SOURCE",
    "-D_FILE_OFFSET_BITS=64",
    "-fvisibility=hidden",
    "-pthread",
    // The addon's threads can outlive the environment that loaded it, so it is never unloaded.
    "-Wl,-z,nodelete",
    ...opensslFlags,
  ],
  header: {
    file: "openssl/ssl.h",
    description: "OpenSSL's headers (the package libssl-dev or openssl-devel)",
  },
};

/** @param {import("../env/optional-addon.mjs").BuildOptions} [options] */
export function buildAddon(options) {
  return buildOptionalAddon(addon, options);
}

buildIfMain(addon);
