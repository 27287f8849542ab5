import { deepEqual, equal, ok } from "node:assert/strict";
import test from "node:test";
import { surveyContent } from "@sampan/state/harbor";
import { options, path, repository, start, tagOf } from "./content-replay.ts";
import { linesOf } from "./content-sides.ts";

test("every artifact arrives with its times and labels, and its content is read once", async (t) => {
  const { sides, copy, differences, expectSame, api, requests, bodies } = await start(t);
  equal((await surveyContent(sides, options)).absent, 12);
  equal((await differences()).filter((line) => line.startsWith("missing artifact")).length, 12);
  deepEqual([(await copy()).copied, (await copy()).copied, await differences()], [12, 0, []]);
  await expectSame();
  const { description, pull_count } = await api.read<Record<string, unknown>>(path);
  deepEqual([description, pull_count], [`# ${repository}\n\nDéjà vu.`, 4]);
  const reads = requests.filter((each) => /\/(blobs|manifests)\//.test(each));
  equal(reads.length, bodies("/blobs/").length + 12);
});

test("a catch-up moves tags and labels, restores a deleted tag, and follows deletions", async (t) => {
  const { copy, differences, expectSame, api, listed, tagged, untagged } = await start(t);
  await copy();
  await api.send("DELETE", `${path}/artifacts/v3/tags/v3`);
  Object.assign(untagged, { tags: [tagOf("v0"), tagOf("build-0")], labels: tagged.labels });
  Object.assign(tagged, { tags: null, labels: null, pull_time: new Date().toISOString() });
  const chart = listed.pop();
  ok((await differences()).includes(`changed repository ${repository}`));
  deepEqual(linesOf(await copy()), [`changed artifact ${repository}@${chart?.digest}`]);
  await expectSame();
  deepEqual(await differences(), []);
});
