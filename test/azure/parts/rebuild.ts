// A registry loses its metadata, and gets its images back from the journal in the container.

import { equal, rejects } from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { seededRandom } from "@sampan/oci/testing";
import { pullSigned, pushSigned, signedImage } from "../../crash/registry/signed-images.ts";
import { createPlace, startInstallation } from "../world.ts";

test("a rebuild brings back projects, images and signatures, but no purged image", async (t) => {
  const registry = await startInstallation(t, (await createPlace()).settings);
  const image = (seed: number) => signedImage(seededRandom(seed), "team/app", `v${seed}`);
  const [kept, purged, later] = [image(1), image(2), image(3)];
  await registry.api("POST", "projects", {
    project_name: "team",
    metadata: { trash_retention: "off" },
  });
  for (const each of [kept, purged]) await pushSigned(registry, each);
  await registry.send({ method: "DELETE", path: `/v2/team/app/manifests/${purged.digest}` });
  equal(await registry.stop(), 0);

  for (const name of ["kv", "STORE"])
    await rm(join(registry.data, name), { recursive: true, force: true });
  await registry.command(["store", "rebuild", "--yes"]);
  await registry.restart();
  await pullSigned(registry, kept);
  await rejects(pullSigned(registry, purged), /: 404/);
  await pushSigned(registry, later);
  await pullSigned(registry, later);
});
