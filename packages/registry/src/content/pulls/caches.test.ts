import { equal } from "node:assert/strict";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { worldTest } from "../distribution/testing/registry-world.ts";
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

worldTest(
  "caches at one address count separately, with those they have lost",
  {},
  async (world) => {
    await world.pushImage("library/app", "v1", "a");
    const [a, b] = ["a".repeat(32), "b".repeat(32)] as const;
    for (const [value, count] of [
      ["no ID", 0],
      [a + " 1".repeat(201), 0],
      [`${a} 60 7200`, 3],
      [b, 4],
      [a, 2],
    ] as const) {
      const headers = { "sampan-cache": value, "user-agent": "test" };
      await world.expect(200, "GET", "/v2/library/app/manifests/v1", { headers });
      await world.pulls.flush();
      equal((await withSnapshot(world.store, (at) => listKnownCaches(at, null))).length, count);
    }
  },
);
