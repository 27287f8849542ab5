// The scrub, after blobs were changed, deleted and archived behind the registry's back.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { ApiHealthReport, ApiScrub } from "@sampan/registry/schema";
import { digestOf } from "../../crash/content.ts";
import { waitFor } from "../../harness/wait.ts";
import { blobPath, createPlace, type Installation, startInstallation } from "../world.ts";

async function scrub(registry: Installation): Promise<{ damaged: number; skipped: number }> {
  const read = (method: "GET" | "POST") => registry.api<ApiScrub>(method, "system/store/scrub");
  const before = (await read("GET")).last?.start_time;
  await read("POST");
  const { damaged, skipped } = await waitFor("the scrub", async () => (await read("GET")).last, {
    until: (pass) => pass.start_time !== before,
    pollMs: 200,
  });
  return { damaged, skipped };
}

test("the scrub marks damaged blobs, and reports an archived one without marking it", async (t) => {
  const place = await createPlace();
  const registry = await startInstallation(t, place.settings);
  // The size tells which object holds a blob.
  const blob = (index: number): Buffer => Buffer.alloc(100_000 + index, "layer");
  const [sound, changed, missing, archived] = [blob(0), blob(1), blob(2), blob(3)];
  for (const each of [sound, changed, missing, archived]) await registry.pushBlob(each);
  const objects = await place.list("blobs/");
  const keyOf = ({ length }: Buffer): string =>
    objects.find(({ bytes }) => bytes === length)?.key ?? "";
  const setTier = (tier: string) =>
    place.call(`${keyOf(archived)}?comp=tier`, {
      method: "PUT",
      headers: { "x-ms-access-tier": tier },
    });
  deepEqual(await scrub(registry), { damaged: 0, skipped: 0 });

  await place.put(keyOf(changed), Buffer.alloc(changed.length, "other"));
  await place.call(keyOf(missing), { method: "DELETE" });
  await setTier("Archive");
  // By default, the scrub reads only one byte of each blob in an object store.
  deepEqual(await scrub(registry), { damaged: 1, skipped: 1 });
  await registry.command(["config", "set", "scrub_depth", "full"]);
  deepEqual(await scrub(registry), { damaged: 2, skipped: 1 });

  const { findings } = JSON.parse(
    (await registry.tryCommand(["doctor", "--json"])).stdout,
  ) as ApiHealthReport;
  const unreadable = findings.filter(({ check }) => check === "content-unreadable");
  equal(unreadable.length, 1, JSON.stringify(findings));
  ok(JSON.stringify(unreadable).includes(digestOf(archived)), JSON.stringify(unreadable));
  for (const each of [changed, missing, archived])
    await rejects(registry.expectBlob(each), /: 50\d/);
  await registry.send({ method: "HEAD", path: blobPath(archived) });
  await registry.expectBlob(sound);

  await setTier("Hot");
  for (const each of [changed, missing]) await registry.pushBlob(each);
  for (const each of [changed, missing, archived]) await registry.expectBlob(each);
  deepEqual(await scrub(registry), { damaged: 0, skipped: 0 });
});
