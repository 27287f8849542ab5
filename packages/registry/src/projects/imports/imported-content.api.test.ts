import { deepEqual, equal } from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { app, pushContent } from "../../access/api/testing/content.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { nowMs, tag } from "../../base/meta/testing/meta-world.ts";
import { lastPushMs, renewUntagged } from "../../content/manifests/repeated-pushes.ts";
import { addPulls } from "../../content/pulls/pulls.store.ts";
import { deleteRepository } from "../../content/repositories/repository-deletion.store.ts";

const route = "/api/v2.0/system/imported-content";
const path = "/api/v2.0/projects/library/repositories/app";
const image = { config: { mediaType: mediaTypes.ociConfig, bytes: "{}" } };
const blank = { pushed_ms: 1_000, pulled_ms: 0, label_ids: [], tags: [] };

const put = (api: Api, body: object) =>
  api.call(`PUT ${route}`, { body: { repository: app, ...body } });
const putDetails = async (api: Api, details: object) =>
  (await put(api, { details: { description: "", pull_count: 0, created_ms: 0, ...details } })).json
    .details;

check("imported pulls are added once, and never move a pull time back", async (api) => {
  const { digest } = await pushContent(api, image, ["v1"]);
  const pulled = new Map([[tag("v1"), { digest, pulledMs: 5_000 }]]);
  await addPulls(api.store, [
    { repository: app, count: 2, pulledMs: new Map([[digest, 5_000]]), tags: pulled },
  ]);
  const after = async (pulled_ms: number, pull_count: number) => {
    const tags = [{ name: "v1", pushed_ms: 1_000, pulled_ms }];
    await put(api, { artifacts: [{ ...blank, digest, pulled_ms, tags }] });
    await putDetails(api, { pull_count });
    const { json } = await api.call(`GET ${path}/artifacts/v1`);
    const times = [json.pull_time, json.tags[0].pull_time].map(Date.parse);
    return [...times, (await api.call(`GET ${path}`)).json.pull_count];
  };
  deepEqual(await after(4_000, 10), [5_000, 5_000, 12]);
  deepEqual(await after(4_000, 10), [5_000, 5_000, 12]);
  deepEqual(await after(6_000, 11), [6_000, 6_000, 13]);
});

check(
  "the imported push time replaces the arrival, unless it is in the future or a dry run",
  async (api) => {
    const { digest } = await pushContent(api, image);
    const of = { repository: app, digest };
    await renewUntagged(api.store, of, nowMs + 5_000);
    const after = async (pushed_ms: number, dry_run = false) => {
      const { json } = await put(api, { dry_run, artifacts: [{ ...blank, digest, pushed_ms }] });
      return [json.artifacts[0].state, await withSnapshot(api.store, (at) => lastPushMs(at, of))];
    };
    deepEqual(await after(1_000, true), ["outdated", nowMs + 5_000]);
    deepEqual(await after(1_000), ["current", 1_000]);
    deepEqual(await after(2_000), ["current", 2_000]);
    deepEqual(await after(1e14), ["current", 2_000]);
    equal((await api.call(`GET ${path}/artifacts`)).json.length, 1);
  },
);

check("an import keeps the labels and the description that a user has set", async (api) => {
  const { digest } = await pushContent(api, image, ["v1"]);
  for (const name of ["theirs", "ours"])
    await api.call("POST /api/v2.0/labels", { body: { name, scope: "g" } });
  const [ours, theirs] = (await api.call("GET /api/v2.0/labels?scope=g&sort=name")).json;
  await api.call(`POST ${path}/artifacts/v1/labels`, { body: { id: ours.id } });
  const after = async (label_ids: number[]) => {
    const { json } = await put(api, { artifacts: [{ ...blank, digest, label_ids }] });
    const { labels } = (await api.call(`GET ${path}/artifacts/v1?with_label=true`)).json;
    return [json.artifacts[0].state, ...labels.map(({ name }: { name: string }) => name)];
  };
  deepEqual(await after([theirs.id, 999]), ["conflict", "theirs", "ours"]);
  deepEqual(await after([]), ["current", "ours"]);
  await putDetails(api, { description: "first" });
  await api.call(`PUT ${path}`, { body: { description: "edited" } });
  equal(await putDetails(api, { description: "first" }), "current");
  equal(await putDetails(api, { description: "second" }), "conflict");
  equal((await api.call(`GET ${path}`)).json.description, "edited");
});

check("the records of an import are deleted with their repository", async (api) => {
  const imported = async () =>
    (await api.call(`GET ${route}?repository=${app}&type=digest`)).json.references;
  for (let round = 0; round < 2; round += 1) {
    const { digest } = await pushContent(api, image);
    deepEqual(await imported(), []);
    await put(api, { artifacts: [{ ...blank, digest }] });
    await putDetails(api, { pull_count: 7 });
    deepEqual([await imported(), (await api.call(`GET ${path}`)).json.pull_count], [[digest], 7]);
    await api.call(`DELETE ${path}`);
  }
});

check("an invalid request changes nothing", async (api) => {
  const valid = { ...blank, digest: (await pushContent(api, image, ["v1"])).digest };
  const tagged = (name: string, length: number) => ({
    ...valid,
    tags: Array(length).fill({ ...blank, name }),
  });
  for (const wrong of [{ ...valid, digest: "md5:0" }, tagged("a b", 1), tagged("a", 600)]) {
    equal((await put(api, { artifacts: [valid, wrong, wrong] })).status, 400);
  }
  equal((await put(api, { repository: "app" })).status, 400);
  equal(Date.parse((await api.call(`GET ${path}/artifacts/v1`)).json.push_time), nowMs);
});

check("an import's deletion of a repository ends at a push that it had not seen", async (api) => {
  const { digest } = await pushContent(api, image, ["v1"]);
  const deletion = { repository: app, actor: "admin", nowMs, onlyCopies: true };
  equal((await deleteRepository(api.store, deletion)).ok, true);
  equal((await api.call(`GET ${path}`)).status, 200);
  equal((await api.call(`GET ${path}/artifacts/v1`)).json.digest, digest);
});
