import assert from "node:assert/strict";
import { check } from "../../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage, value } from "../../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../../artifacts/deletion/artifact-removal.store.ts";
import { saveTrashSettings } from "../period/period.store.ts";

check("a deletion from 1970 is listed with the time that it has left", async (world) => {
  const { env, store, call } = world;
  const [app, image] = [repository("library/app"), testImage("one")];
  value(await saveTrashSettings(store, { retentionMs: 86_400_000 }));
  await pushImage(store, app, image);
  const deletion = { repository: app, digest: image.digest, actor: "ann", nowMs: 5_000 };
  value(await deleteArtifact(store, deletion));
  const [entry] = JSON.parse((await call("GET /api/v2.0/projects/library/trash")).text);
  for (const time of [entry.guaranteed_time, entry.expiry_time]) {
    assert.ok(Date.parse(time) > env.clock.now(), time);
  }
});
