import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import test, { type TestContext } from "node:test";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import { compareContent, copyContent, surveyContent } from "@sampan/state/harbor";
import { startRegistryWorld } from "../../e2e/registry-world.ts";
import { createManagementClient } from "../replication/management-client.ts";
import { createRegistryClient } from "../replication/registry-client.ts";
import {
  artifactDetails,
  connectSides,
  importedFieldsOf,
  type ListedArtifact,
  linesOf,
  prepareProject,
  type Replies,
  recordingFile,
  serveReplies,
} from "./content-sides.ts";
import { repositoryPath } from "./fill-content.ts";

const repository = "shop/group/app-0";
const path = repositoryPath(repository);
const options = { projects: ["shop"] };
const local = randomImage(seededRandom(3), { layers: 1, layerBytes: 10 });

/** A test changes the recorded replies in place, to stand for changes in Harbor. */
async function start(t: TestContext) {
  const lines = readFileSync(recordingFile, "utf8").trim().split("\n");
  const replies: Replies = Object.fromEntries(lines.map((line) => JSON.parse(line)));
  replies["/v2/"] = { status: 200 };
  const requests: string[] = [];
  const hooks = { beforeReply: async (_path: string) => {} };
  const harbor = await serveReplies(async (target) => {
    requests.push(target);
    await hooks.beforeReply(target);
    return replies[target] ?? { status: 404 };
  });
  const world = await startRegistryWorld();
  const sides = connectSides(harbor, { url: world.url.origin, login: world.admin });
  t.after(() => Promise.all([sides.close(), harbor.close(), world.close()]));
  const registry = createRegistryClient(world.url.origin, world.admin);
  const api = createManagementClient(registry);
  await prepareProject({ api }, "shop");
  const bodies = (part: string) =>
    Object.entries(replies).flatMap(([key, { json }]) => (key.includes(part) ? [json] : []));
  const listed = bodies("/artifacts?")[0] as ListedArtifact[];
  const [tagged, untagged, child] = listed;
  ok(tagged && untagged && child);
  const replyOf = (kind: string, digest: string) => {
    const reply = replies[`/v2/${repository}/${kind}/${digest}`];
    ok(reply);
    return reply;
  };
  return {
    ...{
      sides,
      replies,
      requests,
      hooks,
      registry,
      api,
      bodies,
      listed,
      tagged,
      untagged,
      child,
      replyOf,
    },
    copy: () => copyContent(sides, options),
    differences: async () => linesOf(await compareContent(sides, options)),
    layerOf: ({ digest }: ListedArtifact) =>
      replyOf(
        "blobs",
        JSON.parse(atob(replyOf("manifests", digest).base64 ?? "")).layers[1].digest,
      ),
    /** The recording has no reply for a listed artifact alone, so by default it counts as deleted. */
    keep(json: ListedArtifact) {
      replies[`/api/v2.0${path}/artifacts/${encodeURIComponent(json.digest)}?${artifactDetails}`] =
        { status: 200, json };
    },
    async expectSame() {
      for (const each of bodies("/artifacts").flat() as ListedArtifact[]) {
        const found = await api.read<ListedArtifact>(
          `${path}/artifacts/${each.digest}?${artifactDetails}`,
        );
        deepEqual(importedFieldsOf(found), importedFieldsOf(each));
      }
    },
  };
}

const tagOf = (name: string) => ({ name, push_time: new Date().toISOString() });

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

test("a copy that is interrupted after each artifact ends with the same result", async (t) => {
  const { sides, differences, expectSame } = await start(t);
  let runs = 0;
  for (let isDone = false; !isDone; runs += 1) {
    const stop = new AbortController();
    const onProgress = ({ copied }: { copied: number }) => copied > 0 && stop.abort();
    const copying = copyContent(sides, {
      ...options,
      concurrency: 1,
      signal: stop.signal,
      onProgress,
    });
    await copying.catch((error) => equal(error, stop.signal.reason));
    isDone = !stop.signal.aborted;
  }
  deepEqual([runs, await differences()], [13, []]);
  await expectSame();
});

test("a catch-up moves tags and labels, restores a deleted tag, and reports Harbor's deletions", async (t) => {
  const { copy, differences, expectSame, api, listed, tagged, untagged } = await start(t);
  await copy();
  await api.send("DELETE", `${path}/artifacts/v3/tags/v3`);
  Object.assign(untagged, { tags: [tagOf("v0"), tagOf("build-0")], labels: tagged.labels });
  Object.assign(tagged, { tags: null, labels: null, pull_time: new Date().toISOString() });
  const chart = listed.pop();
  ok((await differences()).includes(`changed repository ${repository}`));
  deepEqual(linesOf(await copy()), []);
  await expectSame();
  deepEqual(await differences(), [
    `changed artifact ${repository}@${chart?.digest}`,
    `changed tag ${repository}:1.0.5`,
  ]);
});

test("a tag that a user pushes to Sampan before or during the copy stays", async (t) => {
  const { copy, registry, hooks, tagged } = await start(t);
  await registry.push(repository, local, "build-0");
  // Harbor's clock is ahead.
  const push_time = new Date(Date.now() + 600_000).toISOString();
  tagged.tags = ["v0", "build-0"].map((name) => ({ name, push_time }));
  hooks.beforeReply = async (target) => {
    if (target.endsWith(`/manifests/${tagged.digest}`))
      await registry.push(repository, local, "v0");
  };
  deepEqual(linesOf(await copy()), [
    `conflict tag ${repository}:build-0`,
    `conflict tag ${repository}:v0`,
  ]);
  for (const tag of ["v0", "build-0"]) await registry.expectImage(repository, tag, local);
  equal(await registry.resolve(repository, tagged.digest), tagged.digest);
});

test("a missing, corrupt or denied artifact is reported, and the others are copied", async (t) => {
  const { copy, listed, keep, tagged, untagged, child, layerOf, replyOf, registry } =
    await start(t);
  listed.forEach(keep);
  layerOf(child).status = 404;
  layerOf(untagged).base64 = `AAAA${layerOf(untagged).base64?.slice(4)}`;
  replyOf("manifests", tagged.digest).status = 412;
  const { copied, findings } = await copy();
  const messageOf = ({ digest }: ListedArtifact) =>
    findings.find(({ subject }) => subject.endsWith(digest))?.message ?? "";
  match(messageOf(child), /blobs\/sha256:\w+ returned 404/);
  match(messageOf(untagged), /digest mismatch/);
  match(messageOf(tagged), /pull policy/);
  // The child's index is missing too.
  deepEqual([copied, findings.length, await registry.resolve(repository, "v2")], [8, 4, null]);
});

test("an artifact that Harbor deletes during the copy is not reported", async (t) => {
  const { copy, untagged, replyOf } = await start(t);
  replyOf("manifests", untagged.digest).status = 404;
  const { copied, findings } = await copy();
  deepEqual([copied, findings], [11, []]);
});

test("a server error ends the copy only if Harbor is down", async (t) => {
  const { copy, untagged, replyOf, replies } = await start(t);
  replyOf("manifests", untagged.digest).status = 500;
  deepEqual(linesOf(await copy()), [`missing artifact ${repository}@${untagged.digest}`]);
  replies["/v2/"] = { status: 500 };
  await rejects(copy(), /returned 500/);
});

test("names, labels and manifests that Sampan cannot take are reported", async (t) => {
  const { copy, bodies, tagged, untagged, keep, replyOf } = await start(t);
  (bodies("/repositories?")[0] as object[]).push({ id: 1e6, name: "shop/Upper" });
  tagged.tags?.push(tagOf("a+b"));
  tagged.labels?.push({ name: "unknown", scope: "g" });
  keep(untagged);
  replyOf("manifests", untagged.digest).type =
    "application/vnd.docker.distribution.manifest.v1+prettyjws";
  deepEqual(linesOf(await copy()), [
    `missing artifact ${repository}@${untagged.digest}`,
    `missing labels of ${repository}@${tagged.digest}`,
    "missing repository shop/Upper",
    `missing tag ${repository}:a+b`,
  ]);
});

test("an artifact with more tags than fit in a request is compared in full", async (t) => {
  const { sides, untagged } = await start(t);
  untagged.tags = Array.from({ length: 2_500 }, (_, index) => tagOf(`many-${index}`));
  const compared = await compareContent(sides, options);
  const count = (part: string) => linesOf(compared).filter((line) => line.includes(part)).length;
  deepEqual([count(":many-"), count(untagged.digest), compared.absent], [2_500, 1, 12]);
});

test("nothing is read from a proxy cache", async (t) => {
  const { copy, replies, requests } = await start(t);
  Object.assign(replies["/api/v2.0/projects/shop"]?.json ?? {}, { registry_id: 1 });
  deepEqual(linesOf(await copy()), ["changed content of project shop"]);
  ok(!requests.some((each) => each.startsWith("/v2/")));
});
