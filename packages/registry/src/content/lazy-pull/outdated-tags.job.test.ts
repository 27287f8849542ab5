import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { repository, testImage, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { changeProject, putProjectMetadata } from "../../base/settings/projects/projects.store.ts";
import { pushAt } from "../../delivery/retention/testing/retention-world.ts";
import { findLeftoverTags, findOutdatedTags } from "./outdated-tags.job.ts";

const name = "library" as ProjectName;
const app = repository("library/app");

for (const [situation, steps, isDeleted] of [
  ["it is older than the setting", ["convert", "turnOn"], true],
  ["the pipeline still converts", ["turnOn", "convert", "turnOn"], false],
  ["release 0.4.0 stored the setting", ["convert", "storeSetting", "turnOn"], false],
  ["the setting is off", ["convert", "turnOn", "turnOff"], false],
  ["the recycle bin is off", ["convert", "turnOn", "turnBinOff"], true],
] as const) {
  test(`an outdated TAG-esgz ${isDeleted ? "goes" : "stays"} if ${situation}`, () =>
    withMeta({}, async (meta) => {
      const { env, store, read } = meta;
      const set = async (metadata: Record<string, string>) =>
        value(await changeProject(store, { name, metadata, actor: "ann", nowMs: env.clock.now() }));
      const push = (image: string, tag: string) =>
        pushAt(store, testImage(image), { repository: app, tags: [tag], nowMs: env.clock.now() });
      const actions = {
        convert: () => push("converted", "latest-esgz"),
        turnOn: () => set({ lazy_pull: "estargz" }),
        turnOff: () => set({ lazy_pull: "off" }),
        turnBinOff: () => set({ trash_retention: "off" }),
        storeSetting: () =>
          store.transact((at) => putProjectMetadata(at, name, { lazy_pull: "estargz" })),
      };
      const { id } = await set({ trash_retention: "7d" });
      await push("old", "latest");
      for (const step of steps) {
        await env.clock.sleep(1_000);
        await actions[step]();
      }
      await push("new", "latest");
      const original = { projectId: id, repository: app, digest: testImage("new").digest };
      assert.deepEqual(await read((at) => findOutdatedTags(at, original)), ["latest-esgz"]);
      assert.equal((await read((at) => findLeftoverTags(at, original))).length > 0, isDeleted);
    }));
}
