// Read-only mode also stops a manifest push that was authorized just before it was turned on.

import assert from "node:assert/strict";
import { type Env, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Auth, createAuth } from "../auth/auth.ts";
import { manifestOf, ociManifest, worldTest } from "./testing/registry-world.ts";

/** Authorizes every request, and reports read-only mode afterwards. */
function lateAuth(env: Env, store: Store): Auth {
  const auth = createAuth(env, { store }, { mode: "token" });
  return {
    ...auth,
    check: () => ok({ type: "anonymous" }),
    configuration: async () => ({ ...(await auth.configuration()), read_only: true }),
  };
}

worldTest(
  "a manifest that arrives after read-only mode began is refused",
  { createAuth: lateAuth },
  async (world) => {
    const config = Buffer.from("{}");
    await world.pushBlob("library/app", config);
    const path = "/v2/library/app/manifests/v1";
    const asked = { headers: { "content-type": ociManifest }, body: manifestOf(config, []) };
    assert.match(String((await world.expect(403, "PUT", path, asked)).body), /read-only mode/);
    await world.expect(404, "GET", path);
  },
);
