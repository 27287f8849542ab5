import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  buildArtifact,
  buildImage,
  buildIndex,
  content,
  type TestImage,
} from "@sampan/oci/testing";
import type { ProjectName } from "../../base/core/project-name.ts";
import { proxyCacheActor } from "../../base/events/actor.ts";
import type { LogEvent } from "../../base/events/event.ts";
import { runRound } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { jsonOf } from "../../content/distribution/testing/http-client.ts";
import { runOn } from "../../content/running/testing/nodes.ts";
import { listTombstones } from "../../content/tags/tag-versions.ts";
import { createConnect } from "../registries/connection.ts";
import { compileFilters } from "../replication/policies/filters.core.ts";
import type { Policy } from "../replication/policies/policy.core.ts";
import { wantsEvent } from "../replication/workers/consumer.ts";
import { createEviction } from "./eviction.job.ts";
import { imageOf, layerOf, openProxyWorld } from "./testing/proxy-world.ts";
import { createUpstreamLookups } from "./upstream-lookups.ts";

const artifacts = "/projects/hub/repositories/team%252Fapp/artifacts";
const minuteMs = 60_000;

/** Each image of `cache` takes a little more than 10,000 bytes, and is a minute older than the next. */
async function openCache(context: TestContext, limitBytes: number) {
  const metadata = { proxy_cache_size_limit: String(limitBytes) };
  const world = await openProxyWorld(context, { metadata });
  const { env, store, upstream, api } = world;
  return {
    ...world,
    async cache(tag: string, image: TestImage = imageOf(tag, 10_000)): Promise<TestImage> {
      upstream.add(image, tag);
      await world.pull(tag, image);
      await world.stored(tag);
      world.skip(minuteMs);
      return image;
    },
    /** Returns the tags that are left. `during` runs before the first deletion. */
    async evict(during: () => Promise<unknown> = async () => {}): Promise<string[]> {
      const flushPulls = async () => {
        await world.flushPulls();
        await during();
      };
      await runRound(
        env,
        createEviction(env, { store, flushPulls }).loop,
        new AbortController().signal,
      );
      const listed = jsonOf(await api("GET", artifacts)) as { tags: { name: string }[] | null }[];
      return listed
        .flatMap(({ tags }) => tags ?? [])
        .map(({ name }) => name)
        .sort();
    },
  };
}

test("the least recently pulled images are evicted, and fetched again on demand", async (context) => {
  const { cache, pull, skip, evict } = await openCache(context, 25_000);
  const [a, b] = [await cache("a"), await cache("b")];
  assert.deepEqual(await evict(), ["a", "b"]);
  await cache("c");
  await cache("d");
  await pull(a.manifest.digest, a);
  skip(minuteMs);
  assert.deepEqual(await evict(), ["a", "d"]);
  await pull("b", b);
});

test("a running image is not evicted, even if it alone exceeds the limit", async (context) => {
  const world = await openCache(context, 25_000);
  const running = [await world.cache("a"), await world.cache("big", imageOf("big", 30_000))];
  for (const tag of ["b", "c"]) await world.cache(tag);
  await runOn(
    world,
    "n",
    running.map(({ manifest }) => manifest),
  );
  assert.deepEqual(await world.evict(), ["a", "big", "c"]);
  await runOn(world, "n", []);
  assert.deepEqual(await world.evict(), ["a", "big", "c"]);
});

test("an image larger than the limit is evicted first, and never pushes out the others", async (context) => {
  const { cache, pull, skip, evict } = await openCache(context, 25_000);
  for (const tag of ["a", "b", "c"]) await cache(tag);
  const huge = await cache("huge", imageOf("huge", 30_000));
  await pull("huge", huge);
  assert.deepEqual(await evict(), ["b", "c", "huge"]);
  skip(minuteMs);
  assert.deepEqual(await evict(), ["b", "c"]);
});

test("an index is larger than the limit if its cached platforms together are", async (context) => {
  const { cache, upstream, get, pull, stored, skip, evict } = await openCache(context, 25_000);
  await cache("a");
  const images = ["amd64", "arm64"].map((name) => imageOf(name, 13_000));
  upstream.contents.set("team/app/manifests/multi", buildIndex(images).manifest);
  await get("manifests/multi");
  for (const image of images) {
    upstream.add(image);
    await pull(image.manifest.digest, image);
    await stored(image.manifest.digest);
  }
  await evict();
  skip(minuteMs);
  assert.deepEqual(await evict(), ["a"]);
});

test("a layer that stays in use does not count as freed", async (context) => {
  const { cache, evict } = await openCache(context, 57_000);
  const base = layerOf("base", 50_000);
  for (const tag of ["a", "b", "c"]) await cache(tag, buildImage([base, layerOf(tag, 5_000)]));
  assert.deepEqual(await evict(), ["c"]);
});

test("an index is used when a platform is, and goes with its platforms and signatures", async (context) => {
  const { cache, upstream, get, pull, stored, skip, evict, api } = await openCache(context, 15_000);
  const image = imageOf("platform", 10_000);
  const index = buildIndex([image]).manifest;
  const signature = buildArtifact("text/plain", content("text/plain", Buffer.from("s")), index);
  upstream.contents.set("team/app/manifests/multi", index);
  await get("manifests/multi");
  for (const each of [image, signature]) {
    upstream.add(each);
    await pull(each.manifest.digest, each);
    await stored(each.manifest.digest);
  }
  const statuses = () =>
    Promise.all(
      [image, signature].map(
        async ({ manifest }) => (await api("GET", `${artifacts}/${manifest.digest}`)).status,
      ),
    );
  skip(minuteMs);
  await cache("a");
  await pull(image.manifest.digest, image);
  skip(minuteMs);
  assert.deepEqual(await evict(), ["multi"]);
  assert.deepEqual(await statuses(), [200, 200]);
  await cache("b");
  assert.deepEqual(await evict(), ["b"]);
  assert.deepEqual(await statuses(), [404, 404]);
});

test("an immutable tag and an image that is being pulled are not evicted", async (context) => {
  const { cache, pull, evict, api } = await openCache(context, 1);
  await cache("fixed");
  const busy = await cache("busy");
  await cache("idle");
  const rule = {
    scope_selectors: { repository: [{ pattern: "**" }] },
    tag_selectors: [{ pattern: "fixed" }],
  };
  assert.equal((await api("POST", "/projects/hub/immutabletagrules", rule)).status, 201);
  await pull("busy", busy);
  assert.deepEqual(await evict(), ["busy", "fixed"]);
});

test("eviction stops when the limit is removed or the registry becomes read-only", async (context) => {
  const { cache, evict, api, store } = await openCache(context, 1);
  await cache("a");
  const setLimit = (bytes: string) =>
    api("PUT", "/projects/hub", { metadata: { proxy_cache_size_limit: bytes } });
  assert.deepEqual(await evict(() => setLimit("-1")), ["a"]);
  for (const invalid of ["1.5", "10GiB", "1,000", "-2", String(2 ** 51)]) {
    assert.equal((await setLimit(invalid)).status, 400, invalid);
  }
  await setLimit("1");
  // Harbor's clients send only the keys that they know.
  await api("PUT", "/projects/hub", { metadata: { proxy_speed_kb: "-1", public: "true" } });
  const setReadOnly = (isOn: boolean) =>
    changeConfiguration(store, { change: { read_only: isOn }, actor: "admin", nowMs: 0 });
  assert.deepEqual(await evict(() => setReadOnly(true)), ["a"]);
  await setReadOnly(false);
  assert.deepEqual(await evict(), []);
});

test("an eviction leaves no tombstone for replication, not even of a signature", async (context) => {
  const { cache, evict, send, store } = await openCache(context, 1);
  const image = await cache("evicted");
  const signatureTag = `${image.manifest.digest.replace(":", "-")}.sig`;
  await cache(signatureTag);
  await cache("deleted");
  assert.equal((await send("DELETE", "/v2/hub/team/app/manifests/deleted")).status, 202);
  assert.deepEqual(await evict(), []);
  const tombstones = await withSnapshot(store, (reader) =>
    listTombstones(reader, "hub" as ProjectName, { after: null, limit: 10 }),
  );
  assert.deepEqual(
    tombstones.map(({ tag }) => tag),
    ["deleted"],
  );
});

test("replication copies a user's deletion, but not an eviction", () => {
  const policy = { policy: { deletion: true } as Policy, filters: compileFilters([]) };
  const deletionBy = (actor: string) =>
    ({ type: "artifact.deleted", repository: "hub/team/app", actor }) as LogEvent;
  assert.equal(wantsEvent(policy, deletionBy("admin")), true);
  assert.equal(wantsEvent(policy, deletionBy(proxyCacheActor)), false);
});

test("a full disk takes only the images that the upstream can supply again", async (context) => {
  const world = await openCache(context, 1_000_000);
  const { env, upstream } = world;
  const gone = await world.cache("gone");
  await world.cache("there");
  upstream.contents.delete(`team/app/manifests/${gone.manifest.digest}`);
  const connect = createConnect(env, world, { retriesMax: 0 });
  const cache = createUpstreamLookups(env, { ...world, connect }, {});
  context.after(() => cache.close().then(connect.close));
  async function reclaim(): Promise<string[]> {
    for await (const image of createEviction(env, world).listReplaceable(
      cache.isUpstream,
      context.signal,
    ))
      await image.remove();
    return world.evict();
  }
  const keepDeleted = (is: string) =>
    world.api("PUT", "/projects/hub", { metadata: { proxy_cache_local_on_not_found: is } });
  await keepDeleted("true");
  assert.deepEqual(await reclaim(), ["gone", "there"]);
  await keepDeleted("false");
  for (const status of [503, 200]) {
    upstream.intercept = (_, response) => Boolean(response.writeHead(status).end("maintenance"));
    assert.deepEqual(await reclaim(), ["gone", "there"]);
  }
  upstream.intercept = () => false;
  assert.deepEqual(await reclaim(), ["gone"]);
});
