// Backups in one container, of a registry with its blobs in another.

import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { buildImage, contentsOf, randomLayer, seededRandom } from "@sampan/oci/testing";
import { pull, pullSigned, pushSigned, signedImage } from "../../crash/registry/signed-images.ts";
import { createPlace, given, Installation, startInstallation } from "../world.ts";

test("manual and scheduled backups are restored to a disk and to another container", async (t) => {
  const [blobs, backups] = [await createPlace(), await createPlace()];
  const access = {
    SAMPAN_BACKUP_AZURE_ENDPOINT: given.endpoint,
    SAMPAN_BACKUP_AZURE_KEY: given.key,
    SAMPAN_BACKUP_PASSPHRASE: randomBytes(16).toString("hex"),
  };
  const original = await startInstallation(t, {
    ...blobs.settings,
    ...access,
    SAMPAN_BACKUP_TO: backups.url,
  });
  const signed = signedImage(seededRandom(1), "library/app", "signed");
  // This layer takes several blocks, also in the backup.
  const built = buildImage([randomLayer(seededRandom(2), { layerBytes: 20 << 20 })]);
  const { digest } = built.manifest;
  await pushSigned(original, signed);
  await original.command(["backup", "create", backups.url]);
  await pushSigned(original, {
    repository: "library/app",
    tag: "large",
    digest,
    parts: contentsOf(built),
  });
  await original.command(["backup", "run", "--wait"]);
  await original.kill();

  const list = async (): Promise<string[]> => {
    const listed = JSON.parse(await original.command(["backup", "list", backups.url, "--json"]));
    return listed.map(({ id }: { id: string }) => id);
  };
  const ids = await list();
  ok(ids.length >= 2, ids.join());
  await original.command(["backup", "delete", backups.url, ids[0] ?? ""]);
  deepEqual(await list(), ids.slice(1));
  await original.command(["backup", "verify", backups.url]);

  for (const settings of [{}, (await createPlace()).settings]) {
    const restored = new Installation(t, settings);
    await restored.command(["backup", "restore", backups.url], access);
    await restored.restart();
    await pullSigned(restored, signed);
    equal(await pull(restored, "library/app", "large"), digest);
    await restored.kill();
  }

  const [copy] = await backups.list("blobs/");
  ok(copy !== undefined);
  await backups.put(copy.key, Buffer.alloc(copy.bytes));
  notEqual((await original.tryCommand(["backup", "verify", backups.url])).code, 0);
});
