// A HEAD by digest protects an untagged manifest from garbage collection, as a push does.

import assert from "node:assert/strict";
import type { Env } from "@sampan/env";
import { ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Auth, createAuth } from "../../access/auth/auth.ts";
import { repository, testImage, uploadBlobs, value } from "../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../artifacts/deletion/artifact-removal.store.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { worldTest } from "./testing/registry-world.ts";

const app = repository("library/app");
const { digest, manifest, bytes, blobs } = testImage("child");

for (const [client, mayPush, isReadOnly, isRenewed] of [
  ["a client that may push", true, false, true],
  ["a client that may only pull", false, false, false],
  ["a client of a read-only registry", true, true, false],
] as const) {
  const authOf = (env: Env, store: Store): Auth => {
    const auth = createAuth(env, { store }, { mode: "token" });
    return {
      ...auth,
      check: () => ok({ type: "anonymous" }),
      may: (_identity, _repository, action) => action === "pull" || mayPush,
      configuration: async () => ({ ...(await auth.configuration()), read_only: isReadOnly }),
    };
  };
  const name = `a HEAD by ${client} ${isRenewed ? "renews" : "does not renew"} an untagged manifest`;
  worldTest(name, { createAuth: authOf }, async (world) => {
    const nowMs = world.env.clock.now();
    const of = { repository: app, digest, actor: "tester" };
    await uploadBlobs(world.store, app, blobs);
    const content = { type: "inline", bytes } as const;
    const push = { ...of, tags: [], manifest, bytes: bytes.length, content };
    value(await putManifest(world.store, { ...push, nowMs: nowMs - 7_200_000 }));
    await world.expect(200, "HEAD", `/v2/${app}/manifests/${digest}`);
    const keepSinceMs = nowMs - 3_600_000;
    const deleted = await deleteArtifact(world.store, { ...of, nowMs, keepSinceMs });
    assert.equal(
      deleted.ok ? "deleted" : deleted.error.code,
      isRenewed ? "manifest-in-use" : "deleted",
    );
  });
}
