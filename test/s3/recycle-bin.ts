// Garbage collection and the recycle bin, as seen in an object store.

import { deepEqual, ok, rejects } from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { seededRandom } from "@sampan/oci/testing";
import { pullSigned, pushSigned, signedImage } from "../crash/registry/signed-images.ts";
import { Registry } from "../crash/registry/single-registry.ts";
import { waitFor } from "../harness/wait.ts";

/** `settings` name an empty blob store, and `objects` lists the keys of its blobs. */
export async function checkRecycleBin(
  t: TestContext,
  settings: Readonly<Record<string, string>>,
  objects: () => Promise<readonly string[]>,
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-recycle-bin-"));
  const registry = new Registry(directory, {
    ...settings,
    SAMPAN_GC_GRACE: "10s",
    SAMPAN_TRASH_RETENTION: "7d",
  });
  t.after(() => registry.kill().then(() => rm(directory, { recursive: true })));
  await registry.restart();

  const kept = signedImage(seededRandom(1), "library/app", "kept");
  const purged = signedImage(seededRandom(2), "library/app", "purged");
  // This project has no bin. Once its objects are gone, the collector has passed the earlier deletions.
  const control = signedImage(seededRandom(3), "plain/app", "v1");
  await registry.api("POST", "projects", {
    project_name: "plain",
    metadata: { trash_retention: "off" },
  });
  await pushSigned(registry, kept);
  const ofKept = await objects();
  for (const image of [purged, control]) await pushSigned(registry, image);
  ok(ofKept.length > 0 && (await objects()).length > ofKept.length);

  for (const { repository, digest } of [kept, purged, control]) {
    await registry.send({ method: "DELETE", path: `/v2/${repository}/manifests/${digest}` });
  }
  await registry.api("DELETE", `projects/library/trash?digest=${purged.digest}`);
  await waitFor("garbage collection", objects, {
    until: (left) => left.length <= ofKept.length,
    pollMs: 200,
  });
  deepEqual(await objects(), ofKept);
  await rejects(pullSigned(registry, kept), /: 404/);

  const restore = (reference: string) =>
    registry.api("POST", "projects/library/trash/restore", {
      repository: "library/app",
      reference,
    });
  await restore(kept.tag);
  await pullSigned(registry, kept);
  await rejects(restore(purged.tag), /: 404/);
}
