import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import test from "node:test";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import { compareContent, copyContent } from "@sampan/state/harbor";
import { options, repository, start, tagOf } from "./content-replay.ts";
import { type ListedArtifact, linesOf } from "./content-sides.ts";

const local = randomImage(seededRandom(3), { layers: 1, layerBytes: 10 });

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

test("a corrupt layer that many images share is read only twice", async (t) => {
  const { copy, tagged, replyOf, requests } = await start(t);
  const { digest } = JSON.parse(atob(replyOf("manifests", tagged.digest).base64 ?? "")).layers[0];
  const base = replyOf("blobs", digest);
  base.base64 = `AAAA${base.base64?.slice(4)}`;
  const reported = (await copy()).findings.filter(({ message }) => message.includes(digest));
  deepEqual([reported.length, requests.filter((each) => each.endsWith(digest)).length], [7, 2]);
});

test("a proxy's 404 or maintenance page is not taken for an empty list", async (t) => {
  const { copy, replies } = await start(t);
  for (const [part, subject] of [
    [/\/artifacts\?/, `repository ${repository}`],
    [/\/repositories\?/, "content of project shop"],
    [/\/projects\/shop$/, "content of project shop"],
  ] as const) {
    for (const reply of [{ status: 404 }, { status: 200, base64: btoa("<p>Back soon") }]) {
      for (const path of Object.keys(replies)) if (part.test(path)) replies[path] = reply;
      deepEqual(linesOf(await copy()), [`missing ${subject}`]);
    }
  }
});

test("an accessory that only Harbor's database shows is copied", async (t) => {
  const { sides, copy, listed, keep, untagged, registry } = await start(t);
  listed.splice(listed.indexOf(untagged), 1);
  keep(untagged);
  await copy();
  const unlisted = [`${repository}@${untagged.digest}`];
  const { copied, findings } = await copyContent(sides, { ...options, unlisted });
  deepEqual([copied, findings], [1, []]);
  equal(await registry.resolve(repository, untagged.digest), untagged.digest);
});
