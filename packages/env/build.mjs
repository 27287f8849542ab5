// Compiles the optional sendfile addon, in a fraction of a second. It links only the C library.
//
//   node packages/env/build.mjs [--directory DIR]

import { buildIfMain, buildOptionalAddon } from "./optional-addon.mjs";

const addon = { name: "sendfile", script: import.meta.url };

/** @param {import("./optional-addon.mjs").BuildOptions} [options] */
export function buildAddon(options) {
  return buildOptionalAddon(addon, options);
}

buildIfMain(addon);
