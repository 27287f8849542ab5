// Deltas between two real registries: in a copy, in replication and in a proxy cache.

import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { type TestContext, test } from "node:test";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  copyArtifact,
  createMountCache,
  DeltaLink,
  type RemoteRepository,
} from "@sampan/oci/remote";
import {
  admin,
  type DeltaWorld,
  type DeltaWorldOptions,
  openDeltaWorld,
  push,
  type Version,
  versionsOf,
} from "./testing/delta-world.ts";

const [v1, v2, v3] = versionsOf(1);
const name = "library/app";
const referenceOf = (tag: string) => ({ type: "tag", tag: tag as Tag }) as const;

/** The far registry has two versions, and the near one has the first. */
async function openPair(t: TestContext, farOptions?: DeltaWorldOptions) {
  const [far, near] = await Promise.all([openDeltaWorld(t, farOptions), openDeltaWorld(t)]);
  await push(far.repository(name), "1", v1);
  await push(far.repository(name), "2", v2);
  await push(near.repository(name), "1", v1);
  return { far, near };
}

/** A link on which the caller waits for a delta, however slow the machine is. */
const slowLink = ({ env }: DeltaWorld): DeltaLink => new DeltaLink(env.clock, 1);

async function copy(from: DeltaWorld, to: DeltaWorld, link: DeltaLink, tag = "2"): Promise<number> {
  const reference = referenceOf(tag);
  const source = { repository: from.repository(name), reference, signal: undefined };
  const copied = await copyArtifact(
    { ...source, platform: null, referrers: false },
    { repository: to.repository(name), reference, mountFrom: null, blobsAtOnce: 2, link },
    { planned() {}, moved() {}, finished() {} },
  );
  assert.ok(copied.ok);
  return copied.value.savedBytes ?? 0;
}

async function assertPulls(from: RemoteRepository, tag: string, { layer }: Version): Promise<void> {
  assert.ok((await from.getManifest(referenceOf(tag))).ok);
  const blob = await from.getBlob(layer.digest);
  assert.ok(blob.ok);
  assert.ok(Buffer.concat(await Array.fromAsync(blob.value.stream)).equals(layer.bytes));
}

const extensionRequests = ({ requests }: DeltaWorld): string[] =>
  requests.flatMap((request) => request.match(/_sampan\/(\w+)/)?.[1] ?? []);

const readsOf = ({ requests }: DeltaWorld, { layer }: Version): number =>
  requests.filter((request) => request === `GET /v2/${name}/blobs/${layer.digest}`).length;

function sendBadDeltas({ hooks }: DeltaWorld): void {
  hooks.intercept = (request, response) => {
    if (!request.url?.includes("/_sampan/deltas/")) return false;
    response.end(Buffer.alloc(5_000, 1));
    return true;
  };
}

async function addEndpoint(world: DeltaWorld, { url }: DeltaWorld): Promise<void> {
  const credential = { type: "basic", access_key: admin.username, access_secret: admin.password };
  await world.api("POST", "/registries", { name: "other", type: "harbor", url, credential });
}

test("a copy sends a delta over a slow link", async (t) => {
  const { far, near } = await openPair(t);
  assert.ok((await copy(far, near, slowLink(far))) > 0.9 * v2.layer.bytes.length);
  assert.equal(readsOf(far, v2), 0);
  await assertPulls(near.repository(name), "2", v2);
});

test("a layer that was rebuilt is mounted by the copy to another repository", async (t) => {
  const { far, near } = await openPair(t);
  const [cache, reference, link] = [createMountCache(), referenceOf("2"), slowLink(far)];
  const source = { repository: far.repository(name), reference, signal: undefined };
  for (const to of [name, "library/other"]) {
    const mounts = cache.forRepository(to as RepositoryName);
    const copied = await copyArtifact(
      { ...source, platform: null, referrers: false },
      { repository: near.repository(to), reference, mountFrom: null, blobsAtOnce: 2, link, mounts },
      { planned() {}, moved() {}, finished() {} },
    );
    assert.ok(copied.ok);
  }
  assert.equal(readsOf(far, v2), 0);
  await assertPulls(near.repository("library/other"), "2", v2);
});

test("a copy stops asking for deltas once it has measured a fast link", async (t) => {
  const { far, near } = await openPair(t);
  const link = new DeltaLink({ monotonic: () => 0 });
  assert.equal(await copy(far, near, link), 0);
  await push(far.repository(name), "3", v3);
  assert.equal(await copy(far, near, link, "3"), 0);
  assert.deepEqual(extensionRequests(far), ["bases"]);
});

test("a copy probes an unknown link before it sends a large layer", async (t) => {
  const [large1, large2] = versionsOf(3, 4_600_000);
  const [far, near] = await Promise.all([openDeltaWorld(t), openDeltaWorld(t)]);
  for (const world of [far, near]) await push(world.repository(name), "1", large1);
  await push(far.repository(name), "2", large2);
  let nowMs = 0;
  const link = new DeltaLink({ monotonic: () => (nowMs += 10_000) });
  assert.ok((await copy(far, near, link)) > 0);
  assert.deepEqual([...new Set(extensionRequests(near))], ["probe", "deltas"]);
});

test("a registry that announces no deltas gets no request for them", async (t) => {
  const { far, near } = await openPair(t, { budgetBytes: 2 ** 26 });
  assert.equal(await copy(far, near, slowLink(far)), 0);
  await push(near.repository(name), "3", v3);
  assert.equal(await copy(near, far, slowLink(far), "3"), 0);
  assert.deepEqual([...extensionRequests(far), ...extensionRequests(near)], []);
});

test("a copy sends the whole layer if the delta is wrong", async (t) => {
  const { far, near } = await openPair(t);
  sendBadDeltas(far);
  assert.equal(await copy(far, near, slowLink(far)), 0);
  assert.ok(extensionRequests(near).includes("deltas"));
  await assertPulls(near.repository(name), "2", v2);
});

test("a copy repeats the upload of a delta if its connection is closed", async (t) => {
  const { far, near } = await openPair(t);
  let uploads = 0;
  near.hooks.intercept = (request) => {
    if (!request.url?.includes("/_sampan/deltas/") || ++uploads > 1) return false;
    request.socket.destroy();
    return true;
  };
  assert.ok((await copy(far, near, slowLink(far))) > 0);
  assert.equal(readsOf(far, v2), 0);
});

for (const direction of ["push", "pull"]) {
  test(`a ${direction} policy limits only the delta's bytes, and reports the rest as saved`, async (t) => {
    const { far, near } = await openPair(t);
    const [owner, other] = direction === "push" ? [far, near] : [near, far];
    await addEndpoint(owner, other);
    await owner.api("POST", "/replication/policies", {
      name: "policy",
      [direction === "push" ? "dest_registry" : "src_registry"]: { id: 1 },
      trigger: { type: "manual" },
      filters: [{ type: "name", value: name }],
      enabled: true,
      override: true,
      // The whole layer would take more than a minute.
      speed: 16,
    });
    await owner.api("POST", "/replication/executions", { policy_id: 1 });
    const stop = new AbortController();
    const running = owner.registry.run(stop.signal);
    let execution = { status: "InProgress", saved_by_deltas: 0 };
    while (execution.status === "InProgress") {
      await owner.env.clock.sleep(100);
      execution = (await (await owner.api("GET", "/replication/executions/1")).json()) as never;
    }
    stop.abort();
    await running;
    assert.equal(execution.status, "Succeed");
    assert.doesNotMatch(owner.logs.join(""), /a layer travels whole/);
    assert.ok(execution.saved_by_deltas > 0.9 * v2.layer.bytes.length);
    const metric = `sampan_replication_delta_saved_bytes_total{policy="policy"} ${execution.saved_by_deltas}`;
    assert.ok((await owner.env.renderMetrics()).includes(metric));
    await assertPulls(near.repository(name), "2", v2);
  });
}

/** The cache has the first version, and the far registry has made the delta of the second. */
async function openCache(t: TestContext) {
  const { far, near } = await openPair(t);
  const pair = { base: v1.layer.digest, digest: v2.layer.digest, size: v2.layer.bytes.length };
  const delta = await far.repository(name).deltas?.get(pair, 120_000);
  if (delta?.ok) delta.value.discard();
  await addEndpoint(near, far);
  const metadata = { proxy_speed_kb: "32000" };
  await near.api("POST", "/projects", { project_name: "far", registry_id: 1, metadata });
  const cache = near.repository(`far/${name}`);
  await assertPulls(cache, "1", v1);
  const stored = `/projects/far/repositories/library%252Fapp/artifacts`;
  while (
    !(
      await near.api("GET", stored).then(
        (list) => list.text(),
        () => "",
      )
    ).includes("digest")
  )
    await near.env.clock.sleep(20);
  return { far, near, cache };
}

test("a proxy cache rebuilds a layer from a delta", async (t) => {
  const { far, near, cache } = await openCache(t);
  await assertPulls(cache, "2", v2);
  assert.equal(readsOf(far, v2), 0);
  assert.match(
    await near.env.renderMetrics(),
    /cache_delta_saved_bytes_total{project="far"} 1\d{6}/,
  );
});

test("a proxy cache downloads the whole layer if the delta is wrong", async (t) => {
  const { far, cache } = await openCache(t);
  sendBadDeltas(far);
  await assertPulls(cache, "2", v2);
  assert.equal(readsOf(far, v2), 1);
});

const faults: [what: string, path: string, respond: (to: ServerResponse) => void, RegExp][] = [
  ["the list of bases fails", "bases", (to) => to.writeHead(503).end(), /returned 503/],
  ["the list of bases is a web page", "bases", (to) => to.end("<html>"), /malformed/],
  ["the delta is late", "deltas", (to) => to.writeHead(202).end(), /not ready within \d+ ms/],
  [
    "the request for the delta is reset",
    "deltas",
    (to) => to.destroy(),
    /_sampan\/deltas.* failed/,
  ],
  [
    "the delta breaks off",
    "deltas",
    (to) => to.writeHead(200, { "content-length": 5_000 }).write("x", () => to.destroy()),
    /interrupted/,
  ],
];
for (const [what, path, respond, reason] of faults) {
  test(`a proxy cache downloads the whole layer, and logs why, if ${what}`, async (t) => {
    const { far, near, cache } = await openCache(t);
    far.hooks.intercept = (request, response) => {
      if (!request.url?.includes(`/_sampan/${path}/`)) return false;
      respond(response);
      return true;
    };
    await assertPulls(cache, "2", v2);
    assert.equal(readsOf(far, v2), 1);
    const line = near.logs.findLast((each) => each.includes("a layer travels whole")) ?? "";
    assert.ok(line.includes(v2.layer.digest));
    assert.match(line, reason);
  });
}

test("a proxy cache downloads the whole layer if another rebuild takes long", async (t) => {
  const { far, near, cache } = await openCache(t);
  const [hasBegun, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  near.hooks.beforeApply = () => {
    hasBegun.resolve();
    return mayEnd.promise;
  };
  await push(far.repository(name), "3", v3);
  const copying = copy(far, near, slowLink(far), "3");
  await hasBegun.promise;
  await assertPulls(cache, "2", v2).finally(mayEnd.resolve);
  assert.equal(readsOf(far, v2), 1);
  assert.ok((await copying) > 0);
});

test("a proxy cache sends its client the first bytes while a layer is rebuilt", async (t) => {
  const { near, cache } = await openCache(t);
  const hasBytes = Promise.withResolvers<void>();
  near.hooks.beforeApply = () => hasBytes.promise;
  const blob = await cache.getBlob(v2.layer.digest);
  assert.ok(blob.ok);
  const chunks: Uint8Array[] = [];
  for await (const chunk of blob.value.stream) {
    chunks.push(Buffer.from(chunk));
    hasBytes.resolve();
  }
  assert.ok(Buffer.concat(chunks).equals(v2.layer.bytes));
  assert.match(
    await near.env.renderMetrics(),
    /cache_delta_saved_bytes_total{project="far"} 1\d{6}/,
  );
});

test("a proxy cache survives a failed read of the first bytes, and a hung one", async (t) => {
  const { far, near, cache } = await openCache(t);
  const isHung = Promise.withResolvers<void>();
  near.hooks.beforeApply = () => isHung.promise;
  far.hooks.intercept = (request, response) => {
    if (request.headers.range === undefined) return false;
    if (readsOf(far, v2) === 1) response.writeHead(502).end();
    else isHung.resolve();
    return true;
  };
  await assertPulls(cache, "2", v2).finally(isHung.resolve);
  assert.equal(readsOf(far, v2), 2);
});
