// A copy is deleted, retained and restored with its original, and its pulls are checked and recorded as
// those of the original.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import type { Digest, Tag } from "@sampan/oci/model";
import { pulledAgoHeader } from "@sampan/oci/model";
import { buildImage, buildIndex, type Content } from "@sampan/oci/testing";
import { npmLayer } from "@sampan/scanner/testing";
import { buildCosignSignature, createTestKey } from "@sampan/trust/testing";
import { app } from "../../access/api/testing/content.ts";
import { revalidateMs } from "../../access/auth/verification/credential-cache.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { testImage, testIndex, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import {
  library,
  pushAt,
  ruleOf,
  runPolicy,
  setPolicy,
} from "../../delivery/retention/testing/retention-world.ts";
import {
  type BinApi,
  checkApi,
  entriesIn,
  immutableRule,
  pushSigned,
} from "../../projects/undo/testing/restore-world.ts";
import { waitFor } from "../../security/scanning/testing/scan-world.ts";
import {
  type GateWorld,
  gateTest,
} from "../../security/vulnerability-policy/testing/gate-world.ts";
import { deleteUntagged, estimateUntagged } from "../gc/untagged.ts";
import { listManifests } from "../manifests/manifests.ts";
import { putPullTime } from "../pulls/pulls.store.ts";
import { setQuota } from "../quotas/quotas.store.ts";
import { quotaRecords } from "../quotas/tables.store.ts";
import { runOn } from "../running/testing/nodes.ts";
import { resolveLazyTag } from "../tags/lazy-tags.ts";
import { removeCopy } from "./removal.ts";
import { attachCopy } from "./testing/attach-copy.ts";
import { listUnusedCopies } from "./unused-copies.ts";

const longAgoMs = Date.UTC(2020, 0);
const repository = "/projects/library/repositories/app";
const artifacts = `${repository}/artifacts`;
const digestsOf = (all: readonly { digest: Digest }[]) => all.map(({ digest }) => digest).sort();
const stored = async (store: Store) =>
  digestsOf(
    (await withSnapshot(store, (at) => listManifests(at, app, { after: null, limit: 99 })))
      .manifests,
  );
const listed = async ({ must }: BinApi) => digestsOf(await must(`GET ${artifacts}`));
const lazy = async (store: Store, tag: string) =>
  (await withSnapshot(store, (at) => resolveLazyTag(at, app, `${tag}-esgz` as Tag)))?.copy;

async function pushConverted(store: Store, name: string, tags = [name], nowMs = longAgoMs + 1_000) {
  const image = testImage(name);
  await pushAt(store, image, { repository: app, tags, nowMs });
  return { image, copy: await attachCopy(store, app, image) };
}

checkApi(
  "a copied index goes to the recycle bin with its original, and comes back",
  async (api) => {
    const { store, must, undo, mark } = api;
    const { index, attestation } = await pushSigned(store, "v1");
    const copy = await attachCopy(store, app, index);
    const all = await stored(store);
    const artifactsBefore = digestsOf([index, attestation]);
    assert.deepEqual(await listed(api), artifactsBefore);
    for (const path of [`${artifacts}/v1`, repository]) {
      const time = await mark();
      await must(`DELETE ${path}`);
      assert.deepEqual(await stored(store), []);
      const entries = await entriesIn(store);
      assert.deepEqual(
        entries.map((each) => [each.digest, each.accessoryCount]),
        [[index.digest, 2]],
      );
      await undo({ project: "library", at: time });
      assert.deepEqual(await stored(store), all);
      assert.equal(await lazy(store, "v1"), copy.digest);
      assert.deepEqual(await listed(api), artifactsBefore);
    }
  },
);

checkApi(
  "a child keeps its copy while a tag or another index needs it",
  async ({ store, must }) => {
    const [tagged, shared, own] = [testImage("tagged"), testImage("shared"), testImage("own")];
    const [first, second] = [testIndex([tagged, shared, own]), testIndex([shared])];
    const pushes = [[tagged, "child"], [shared], [own], [first, "v1"], [second, "v2"]] as const;
    for (const [image, ...tags] of pushes)
      await pushAt(store, image, { repository: app, tags, nowMs: longAgoMs + 1 });
    const { children } = await attachCopy(store, app, first);
    const other = await attachCopy(store, app, second);
    await must(`DELETE ${artifacts}/v1`);
    assert.deepEqual(
      await stored(store),
      digestsOf([tagged, shared, second, other, ...children.slice(0, 2)]),
    );
    assert.equal(await lazy(store, "child"), children[0]?.digest);
    await must(`DELETE ${artifacts}/v2`);
    await must(`DELETE ${artifacts}/child`);
    assert.deepEqual(await stored(store), []);
  },
);

checkApi(
  "a copy that a user has tagged outlives its original, even without the tag",
  async (api) => {
    const { store, must, undo, mark } = api;
    const { index } = await pushSigned(store, "v1");
    const [child] = (await attachCopy(store, app, index)).children;
    assert.ok(child !== undefined);
    await must(`POST ${artifacts}/${child.digest}/tags`, { name: "mine" });
    await must(`DELETE ${artifacts}/mine/tags/mine`);
    const time = await mark();
    await must(`DELETE ${artifacts}/v1`);
    assert.deepEqual([await stored(store), await listed(api)], [[child.digest], [child.digest]]);
    await undo({ project: "library", at: time });
    assert.notEqual(await lazy(store, "v1"), undefined);
  },
);

checkApi("a restore leaves the copy that the original has got since", async ({ store, must }) => {
  const { image, copy } = await pushConverted(store, "v1");
  await must(`DELETE ${artifacts}/v1`);
  await pushAt(store, image, { repository: app, tags: [], nowMs: longAgoMs + 2_000 });
  const newer = await attachCopy(store, app, image, "newer");
  const [entry] = await entriesIn(store);
  await must("POST /projects/library/trash/restore", { id: entry?.id });
  assert.equal(await lazy(store, "v1"), newer.digest);
  assert.ok(!(await stored(store)).includes(copy.digest));
});

checkApi("a restore leaves out the copies that the quota has no room for", async (api) => {
  const { store, must, undo, mark } = api;
  const limit = (hardBytes: number) =>
    setQuota(store, {
      project: library,
      hardBytes,
      estimateBytes: 0,
      actor: "ann",
      nowMs: longAgoMs + 1,
    });
  await limit(1_000_000);
  const images = ["v1", "v2", "v3"].map((name) => testImage(name));
  for (const [at, image] of images.entries())
    await pushAt(store, image, { repository: app, tags: [`v${at + 1}`], nowMs: longAgoMs + 1_000 });
  const { usedBytes } =
    (await withSnapshot(store, (at) => quotaRecords.get(at, library))) ?? assert.fail();
  const restores = [
    (at: string) => undo({ project: "library", at }),
    async () => {
      const [entry] = await entriesIn(store);
      await must("POST /projects/library/trash/restore", { id: entry?.id });
    },
  ];
  for (const [round, restore] of restores.entries()) {
    await limit(1_000_000);
    const deleted = round === 0 ? images : images.slice(0, 1);
    for (const image of deleted) await attachCopy(store, app, image);
    const time = await mark();
    for (const { digest } of deleted) await must(`DELETE ${artifacts}/${digest}`);
    await limit(usedBytes);
    await restore(time);
    assert.deepEqual([await stored(store), await entriesIn(store)], [digestsOf(images), []]);
  }
});

checkApi("removing a copy loses nothing that a user has attached to it", async ({ store }) => {
  const child = testImage("child");
  const index = testIndex([child]);
  const push = (image: typeof child) =>
    pushAt(store, image, { repository: app, tags: [], nowMs: longAgoMs + 1 });
  for (const image of [child, index]) await push(image);
  const [copy = assert.fail()] = (await attachCopy(store, app, index)).children;
  const subject = { ...child, ...copy };
  const signature = testImage("signature", { subject, artifactType: "text/x-sig" });
  await push(signature);
  const remove = async ({ digest }: typeof child) =>
    value(await removeCopy(store, { repository: app, digest, actor: "ann", nowMs: longAgoMs + 2 }))
      .outcome;
  assert.deepEqual([await remove(index), await remove(child)], ["removed", "kept"]);
  assert.deepEqual(await stored(store), digestsOf([child, index, copy, signature]));
});

checkApi("a copy that is deleted alone leaves no bytes in the recycle bin", async (api) => {
  const { store, must } = api;
  const { index, all } = await pushSigned(store, "v1");
  await attachCopy(store, app, index);
  await must(`DELETE ${artifacts}/v1-esgz`);
  assert.deepEqual([await stored(store), await entriesIn(store)], [digestsOf(all), []]);
});

checkApi(
  "a copy takes no place among the last N, and no rule takes it from its original",
  async (api) => {
    const { env, store, must } = api;
    await pushConverted(store, "v1");
    const kept = [
      await pushConverted(store, "v2", ["v2"], longAgoMs + 2_000),
      await pushConverted(store, "v3", ["v3"], longAgoMs + 3_000),
    ];
    await must(`POST ${artifacts}/${kept[0]?.copy.digest}/tags`, { name: "mine" });
    await setPolicy({ env, calm: store }, [ruleOf("latestPushedK", 2, { tags: "v*" })]);
    const all = await stored(store);
    const planned = await runPolicy(env, { store, isDryRun: true });
    assert.deepEqual(await stored(store), all);
    assert.deepEqual(await runPolicy(env, { store }), planned);
    assert.deepEqual(
      await stored(store),
      digestsOf(kept.flatMap(({ image, copy }) => [image, copy])),
    );
  },
);

checkApi(
  "garbage collection deletes a copy only with its untagged original",
  async ({ env, store }) => {
    const { image, copy } = await pushConverted(store, "v1");
    await pushConverted(store, "untagged", []);
    const deps = { env, store, signal: new AbortController().signal };
    let found = 0;
    const walk = { sinceMs: env.clock.now(), actor: "ann", found: () => void found++ };
    await estimateUntagged(deps, walk);
    assert.equal(found, 2);
    await deleteUntagged(deps, walk);
    assert.deepEqual(await stored(store), digestsOf([image, copy]));
  },
);

const gated = "/projects/team/repositories/app/artifacts";
const clean = buildImage([npmLayer("lodash", "4.17.21")]);
const vulnerable = buildImage([npmLayer("lodash", "4.17.20")]);
const key = createTestKey("release");

async function sign({ push }: GateWorld, subject: Content): Promise<void> {
  const { manifest, blobs, tag } = buildCosignSignature(subject, key);
  await push(
    { manifest, config: blobs[0] ?? assert.fail(), layers: blobs.slice(1) },
    tag ?? undefined,
  );
}

gateTest("a copy has the scan of its original, and no scan of its own", async (world) => {
  const { store, api, push, pull, scan } = world;
  await push(clean, "v1");
  await push(vulnerable, "v2");
  const good = await attachCopy(store, "team/app", clean.manifest);
  const bad = await attachCopy(store, "team/app", vulnerable.manifest);
  assert.match(await pull("v1-esgz"), /has not been scanned.*eStargz copy of sha256:/);
  assert.equal((await api(`POST ${gated}/${good.digest}/scan`)).status, 400);
  await scan("v1");
  await scan("v2");
  for (const name of ["v1-esgz", good.digest]) assert.equal(await pull(name), "allowed");
  for (const name of ["v2-esgz", bad.digest]) assert.match(await pull(name), /CVE-2021-23337|GHSA/);
  assert.deepEqual((await api(`GET ${gated}/${good.digest}/policy-violations`)).json, []);
  const { json } = await api("GET /security/summary");
  assert.deepEqual([json.total_artifact, json.scanned_cnt], [2, 2]);

  // A pushed image cannot pass as a copy, by its name, its annotations or even its bytes.
  await push({ manifest: bad }, "v1-esgz");
  await push({ manifest: good }, "mine");
  for (const name of ["v1-esgz", "mine"]) assert.match(await pull(name), /has not been scanned/);
  assert.notEqual(await pull(bad.digest), "allowed");
  assert.equal(await pull(good.digest), "allowed");
});

gateTest(
  "a copied index and its children pass exactly when the original is signed",
  async (world) => {
    const { store, api, push, pull } = world;
    await world.setPolicy({ prevent_vul: "false", enable_content_trust_cosign: "true" });
    const signer = { name: "release", type: "key", public_key: key.signer.publicKey };
    assert.equal((await api("POST /projects/team/signers", signer)).status, 200);
    const index = buildIndex([clean]);
    await push(clean);
    await push(index, "v1");
    const copy = await attachCopy(store, "team/app", index.manifest);
    const names = ["v1-esgz", copy.digest, ...copy.children.map(({ digest }) => digest)];
    await sign(world, copy);
    for (const name of names) assert.match(await pull(name), /signature policy/);
    await sign(world, index.manifest);
    world.pass(revalidateMs);
    for (const name of names) assert.equal(await pull(name), "allowed");
  },
);

gateTest(
  "pulls of a copy are the original's, and an immutable tag protects its name",
  async (world) => {
    const { env, store, api, send, push } = world;
    await world.setPolicy({ prevent_vul: "false" });
    await push(clean, "v1");
    await push(vulnerable, "v2");
    const copy = await attachCopy(store, "team/app", clean.manifest);
    const other = await attachCopy(store, "team/app", vulnerable.manifest);
    assert.equal((await send("GET /v2/team/app/manifests/v1-esgz")).status, 200);
    const headers = { [pulledAgoHeader]: "5" };
    assert.equal(
      (await send(`HEAD /v2/team/app/manifests/${other.digest}`, { headers })).status,
      200,
    );
    const isPulled = ({ pull_time }: { pull_time: string }) => Date.parse(pull_time) > 0;
    world.pass(10_000);
    await waitFor(env, async () => (await api(`GET ${gated}`)).json.every(isPulled));
    assert.ok(isPulled((await api(`GET ${gated}/v1`)).json.tags[0]));
    assert.equal((await api("GET /projects/team/repositories/app")).json.pull_count, 1);

    assert.equal((await api("POST /projects/team/immutabletagrules", immutableRule)).status, 201);
    const { mediaType, bytes } = vulnerable.manifest;
    const sent = { headers: { "content-type": mediaType }, body: bytes };
    assert.equal((await send("PUT /v2/team/app/manifests/v1-esgz", sent)).status, 412);
    assert.equal((await api(`POST ${gated}/v2/tags`, { name: "v1-esgz" })).status, 409);
    assert.equal((await send("PUT /v2/team/app/manifests/v2-esgz", sent)).status, 201);
    const head = await send("HEAD /v2/team/app/manifests/v1-esgz");
    assert.equal(head.headers.get("docker-content-digest"), copy.digest);
  },
);

test("a full disk takes only the copies of images that are not new, running or ever pulled", () =>
  withMeta({}, async ({ env, store }) => {
    await pushConverted(store, "idle");
    await pushConverted(store, "new", ["new"], env.clock.now());
    const { digest } = (await pushConverted(store, "pulled")).image;
    await store.transact((at) => putPullTime(at, { repository: app, digest }, 2_000));
    await runOn({ env, store }, "n", [(await pushConverted(store, "running")).image]);
    const deps = { store, flushPulls: async () => {} };
    for await (const copy of listUnusedCopies(env, deps, new AbortController().signal))
      assert.ok(await copy.remove());
    const copies = await Promise.all(
      ["idle", "new", "pulled", "running"].map((tag) => lazy(store, tag)),
    );
    assert.deepEqual(copies.map(Boolean), [false, true, true, true]);
  }));
