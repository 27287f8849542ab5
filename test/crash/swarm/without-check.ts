// Preloaded into the nodes for `--without-check`. Disables the check that CRASH_WITHOUT_CHECK
// names.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "../../harness/root.ts";

interface SignedHashesModule {
  readonly SignedHashes: { readonly prototype: { matches: () => boolean } };
}

interface ClaimsModule {
  readonly Claims: { readonly prototype: { keep: (...given: unknown[]) => unknown } };
}

async function load(name: string): Promise<unknown> {
  const file = join(root, "packages", "p2p", "dist", "exchange", name);
  return await import(pathToFileURL(file).href);
}

const check = process.env["CRASH_WITHOUT_CHECK"];
if (check === "hashes") {
  const { SignedHashes } = (await load("signed-hashes.js")) as SignedHashesModule;
  // Every piece matches the supernode's signed hash.
  SignedHashes.prototype.matches = () => true;
} else if (check === "tickets") {
  const { Claims } = (await load("claims.js")) as ClaimsModule;
  const { keep } = Claims.prototype;
  // Every peer that enters a swarm may receive pieces, without expiry.
  const all = { isSure: true, endsMs: Number.MAX_SAFE_INTEGER };
  Claims.prototype.keep = function keepAll(peer, enter, have, opening) {
    const claim = keep.call(this, peer, enter, have, opening);
    return Object.defineProperty(claim, "right", { get: () => ({ opening, ...all }), set() {} });
  };
}
