import assert from "node:assert/strict";
import { type Api, check } from "../../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage, value } from "../../../base/meta/testing/meta-world.ts";
import type { ApiTrashEntry } from "../../../base/schema/index.ts";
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

const bin = "/api/v2.0/projects/library/trash";

/** Pushes the image with the tag, and deletes it at the given time. */
async function discard({ store }: Api, name: string, tag: string, nowMs: number): Promise<void> {
  const [app, image] = [repository("library/app"), testImage(name)];
  await pushImage(store, app, image, [tag]);
  const deletion = { repository: app, digest: image.digest, actor: "ann", nowMs };
  value(await deleteArtifact(store, deletion));
}

const markOf = async ({ call }: Api, filter: string): Promise<string | null> =>
  (await call(`GET ${bin}?purge=true&${filter}`)).headers.get("x-trash-mark");

const tagsLeft = async ({ call }: Api): Promise<string[]> =>
  (await call(`GET ${bin}`)).json.flatMap(({ tags }: ApiTrashEntry) => tags).sort();

for (const filter of ["all=true", "repository=app", "repository=app&tag=seen"]) {
  check(
    `a purge of ${filter} spares the entries after its mark, whatever their time`,
    async (api) => {
      value(await saveTrashSettings(api.store, { retentionMs: 86_400_000 }));
      const nowMs = api.env.clock.now();
      const listed = filter.replace("all=true", "");
      const ofEmptyBin = await markOf(api, listed);
      await discard(api, "one", "seen", nowMs);
      assert.equal((await api.call(`DELETE ${bin}?${filter}&mark=${ofEmptyBin}`)).json.entries, 0);
      const mark = await markOf(api, listed);
      await discard(api, "one", "same-image", nowMs + 1);
      await discard(api, "two", "seen", nowMs - 60_000);
      assert.equal((await api.call(`DELETE ${bin}?${filter}&mark=${mark}`)).json.entries, 1);
      assert.deepEqual(await tagsLeft(api), ["same-image", "seen"]);
    },
  );
}

check(
  "a purge is refused if its mark has missed an earlier deletion, or is invalid",
  async (api) => {
    value(await saveTrashSettings(api.store, { retentionMs: 86_400_000 }));
    for (const tag of ["slow", "seen"]) await discard(api, tag, tag, api.env.clock.now());
    // This is the mark that a list would have returned before the first deletion committed.
    const early = (await markOf(api, ""))?.replace(/-2$/, "-1");
    assert.equal((await api.call(`DELETE ${bin}?all=true&mark=${early}`)).status, 412);
    for (const query of ["all=true&mark=", "all=true&mark=now", `mark=${early}`])
      assert.equal((await api.call(`DELETE ${bin}?${query}`)).status, 400, query);
    assert.deepEqual(await tagsLeft(api), ["seen", "slow"]);
    assert.equal((await api.call(`DELETE ${bin}?all=true`)).json.entries, 2);
  },
);
