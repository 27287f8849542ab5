// A copy brings back a signed image that the replica has deleted, or finds that it must stay deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { err } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import { copyArtifact, type RemoteRepository } from "@sampan/oci/remote";
import { openSite, type Pushed, type Site } from "../testing/sites.ts";
import { referenceOf } from "./item.core.ts";

const tagOf = ({ digest }: Pushed, suffix: string) => `${digest.replace(":", "-")}.${suffix}`;
const refusal = err({
  code: "too-many-requests",
  status: 429,
  errors: [],
  message: "too many requests",
  retryAfterMs: null,
} as const);

/** `refuses` is asked before each HEAD and PUT of a manifest at either site, once the plan is made. */
function copy(a: Site, b: Site, name: string, refuses = () => false) {
  let isPlanned = false;
  const [path, tag = ""] = name.split(":");
  const open = (site: Site): RemoteRepository => {
    const real = site.first.registry.localRepository(path as RepositoryName, "admin");
    const isRefused = () => {
      isPlanned ||= site === b;
      return isPlanned && refuses();
    };
    return {
      ...real,
      headManifest: async (...given) => (isRefused() ? refusal : real.headManifest(...given)),
      putManifest: async (...given) => (isRefused() ? refusal : real.putManifest(...given)),
    };
  };
  const reference = referenceOf(tag);
  return copyArtifact(
    { repository: open(a), reference, platform: null, referrers: true, signal: undefined },
    {
      repository: open(b),
      reference,
      mountFrom: null,
      blobsAtOnce: 1,
      existing: "replace",
      carryTagVersion: true,
      carryPushTime: true,
    },
    { planned() {}, moved() {}, finished() {} },
  );
}

/** The replica has deleted the signed index `old`, with its child and referrer, and never had `new`. */
async function deleteAtReplica(a: Site, b: Site, app: string, isSignedLast: boolean) {
  const child = await a.push(app, "child");
  const index = await a.pushIndex(`${app}:old`, [child]);
  if (isSignedLast) await a.pushIndex(`${app}:new`, [child]);
  const referrer = await a.push(app, "referrer", { subject: index });
  const tags = [child, referrer, index].map((each) => tagOf(each, "att"));
  const parts = [child, referrer];
  for (const tag of tags) parts.push(await a.push(`${app}:${tag}`, tag));
  if (!isSignedLast) await a.pushIndex(`${app}:new`, [child]);
  assert.ok((await copy(a, b, `${app}:old`)).ok);
  const [project, name] = app.split("/");
  await b.api("DELETE", `/projects/${project}/repositories/${name}/artifacts/${index.digest}`);
  const held = async (...others: string[]) => {
    const digests = await Promise.all([...tags, ...others].map((each) => b.digestOf(app, each)));
    return digests.map((digest) => digest !== null);
  };
  assert.deepEqual(await held(child.digest), [false, false, false, false]);
  return { digests: parts.map(({ digest }) => digest), held };
}

for (const isSignedLast of [true, false]) {
  const age = isSignedLast ? "older" : "newer";
  test(`a tag that is ${age} than its signatures never comes back without them`, async (t) => {
    const [a, b] = await Promise.all([openSite(t), openSite(t)]);
    for (let refused = 1, count = 1; count >= refused - 1; refused++) {
      const app = `library/app${refused}`;
      const { held } = await deleteAtReplica(a, b, app, isSignedLast);
      count = 0;
      await copy(a, b, `${app}:new`, () => ++count === refused);
      const found = await held("new");
      assert.ok(!found.at(-1) || found.every(Boolean), `after request ${refused} was refused`);
      assert.ok((await copy(a, b, `${app}:new`)).ok);
      assert.deepEqual(await held("new"), [true, true, true, true], `request ${refused}`);
    }
  });

  test(`a deleted tag that is ${age} than its signatures brings nothing back`, async (t) => {
    const [a, b] = await Promise.all([openSite(t), openSite(t)]);
    const { digests, held } = await deleteAtReplica(a, b, "library/app", isSignedLast);
    assert.ok((await copy(a, b, "library/app:new")).ok);
    await b.api("DELETE", "/projects/library/repositories/app/artifacts/new");
    const copied = await copy(a, b, "library/app:new");
    assert.equal(copied.ok && copied.value.outcome, "kept");
    assert.deepEqual(new Set(await held("new", ...digests)), new Set([false]));
  });
}

test("a deleted tag of an image that stays still brings a new signature", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  const image = await a.push("library/app:old", "image");
  await copy(a, b, "library/app:old");
  await b.remove("library/app", "old");
  const { digest } = await a.push(`library/app:${tagOf(image, "att")}`, "signature");
  await copy(a, b, "library/app:old");
  const found = ["old", tagOf(image, "att")].map((each) => b.digestOf("library/app", each));
  assert.deepEqual(await Promise.all(found), [null, digest]);
});
