import { equal } from "node:assert/strict";
import { worldTest } from "../../distribution/testing/registry-world.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { listKnownCaches } from "./caches.store.ts";

worldTest("a Sampan server counts as a cache, but the CLI does not", {}, async (world) => {
  await world.pushImage("library/app", "v1", "a");
  for (const [userAgent, count] of [
    ["sampan/0.5.0 (cli)", 0],
    ["sampan/0.4.0 (cosign-compatible)", 0],
    ["sampan/0.4.0", 1],
  ] as const) {
    const headers = { "user-agent": userAgent };
    await world.expect(200, "GET", "/v2/library/app/manifests/v1", { headers });
    await world.pulls.flush();
    equal((await withSnapshot(world.store, (at) => listKnownCaches(at, null))).length, count);
  }
});
