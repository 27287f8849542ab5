// Loads the optional addon of native/, whose threads encrypt, send, receive and hash (ADR 0064).

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { errorMessage } from "@sampan/env";

let loaded: unknown;
/** Why the addon is missing, once `transferAddon` has returned null. */
export let loadFailure = "SAMPAN_TRANSFER_ADDON is off";

/**
 * Returns null if the addon is switched off, was not built, or was built for another system. Each caller
 * declares the functions of its own C file.
 */
export function transferAddon<Functions>(): Functions | null {
  if (loaded === undefined) loaded = load(process.env["SAMPAN_TRANSFER_ADDON"]);
  return loaded as Functions | null;
}

function load(named: string | undefined): unknown {
  if (named === "off") return null;
  const built = new URL("../../build/sampan_transfer.node", import.meta.url);
  try {
    return createRequire(built)(named || fileURLToPath(built));
  } catch (error) {
    loadFailure = errorMessage(error).replace(/\n.*/s, "");
    return null;
  }
}
