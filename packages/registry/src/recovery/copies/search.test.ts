// Copies and moves of a store, in virtual time, on a network that has only the test's own addresses.

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { IoError, ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Entry, Store } from "@sampan/kv/txn";
import type { HttpClient, HttpRequest } from "@sampan/oci/remote";
import { copyRecord } from "../../base/meta/copy.ts";
import { registryIsCopy } from "../../base/meta/hold.health.ts";
import { readReasonToWait } from "../../base/meta/hold.ts";
import { under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { isBackedUp } from "../backup/backed-up.store.ts";
import { createHold } from "../backup/holds.store.ts";
import { readIds } from "../backup/origin.store.ts";
import {
  answerChallenge,
  connect,
  dismissMove,
  judgeStore,
  markFound,
  readStanding,
} from "./copies.store.ts";
import { searchForOriginal } from "./search.ts";
import { searchMs } from "./whereabouts.core.ts";

interface Start {
  readonly fingerprint?: string;
  readonly database?: string;
  readonly deployment?: readonly string[];
  readonly url?: string;
  readonly externalUrl?: string;
  readonly isDisconnected?: boolean;
}

function locationOf({ fingerprint = "first", database = "db", deployment = ["one"] }: Start) {
  const directory = { fingerprint: "directory", store: "/data", deployment };
  return { fingerprint, store: database, deployment, directory, isShared: true };
}

function createSites() {
  const world = createSimulatedWorld(1);
  /** What answers at each origin: a store, or another program with its reply. */
  const listening = new Map<string, Store | string>();
  const requests: HttpRequest[] = [];
  const network: HttpClient = {
    async send(request) {
      requests.push(request);
      const found = listening.get(request.url.origin);
      if (found === undefined) throw new IoError("unreachable", "connection refused");
      const nonce = request.url.searchParams.get("nonce") ?? "";
      const body = Buffer.from(
        typeof found === "string"
          ? found
          : JSON.stringify(await answerChallenge(env, found, nonce)),
      );
      return {
        status: 200,
        header: () => null,
        stream: () => Readable.from([body]),
        bytes: async () => body,
        discard: () => undefined,
      };
    },
    close: () => undefined,
  };
  const env = { ...world.env, network };
  const newStore = () => openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
  const entriesOf = (store: Store) =>
    withSnapshot(store, (reader) => reader.scan(under("S"), { limit: 100 }));
  const fill = (store: Store, entries: readonly Entry[]) =>
    store.transact(async (transaction) => {
      for (const { key, value } of entries) transaction.put(key, value);
    });
  return {
    world,
    env,
    listening,
    requests,
    newStore,
    entriesOf,
    fill,
    async clone(of: Store, has: (entry: Entry) => boolean = () => true): Promise<Store> {
      const store = await newStore();
      await fill(store, (await entriesOf(of)).filter(has));
      return store;
    },
    /** Starts a registry, and returns the function that stops it. */
    async start(store: Store, host: string, given: Start = {}): Promise<() => Promise<void>> {
      const { url = `http://${host}`, externalUrl = null } = given;
      const location = locationOf(given);
      await judgeStore(env, store, location, { isDisconnected: given.isDisconnected ?? false });
      const place = {
        host,
        store: location.store,
        deployment: location.deployment,
        urls: [url],
        externalUrl,
      };
      const search = await searchForOriginal(env, store, { ...location, place });
      listening.set(url, store);
      const stopping = new AbortController();
      const running = search.run(stopping.signal);
      return () => {
        listening.delete(url);
        stopping.abort();
        return running;
      };
    },
    /** Lets every search end, and returns what each store then counts as. */
    async settled(...stores: Store[]): Promise<string[]> {
      await env.clock.sleep(searchMs + 60_000);
      return await Promise.all(stores.map(kindOf));
    },
  };
}

const kindOf = async (store: Store) => (await readStanding(store))[1]?.kind ?? "acts";

function scenario(
  sentence: string,
  body: (sites: ReturnType<typeof createSites>, original: Store) => Promise<void>,
): void {
  test(sentence, async () => {
    const sites = createSites();
    await sites.world.drive(sites.newStore().then((store) => body(sites, store)));
  });
}

const moves: Record<string, Start> = {
  "a dump": { fingerprint: "second" },
  "a physical clone of the database": { database: "staging" },
  "a disk snapshot in another deployment": { deployment: ["two"] },
};

for (const [name, given] of Object.entries(moves)) {
  scenario(`${name} waits for one command, and asks no peer`, async (sites, original) => {
    await (await sites.start(original, "production"))();
    const copy = await sites.clone(original);
    await (await sites.start(copy, "staging", given))();
    await sites.start(copy, "rescheduled", given);
    assert.equal(await dismissMove(copy, locationOf(given)), false);
    assert.deepEqual(await sites.settled(original, copy), ["acts", "moved"]);
    const [problem] = await registryIsCopy.run({ store: copy }, new AbortController().signal);
    assert.match(`${problem?.severity} ${problem?.remedy}`, /^warning .*sampan store connect/);
    assert.deepEqual(await connect(sites.env, copy), ok({ ended: "found" }));
    await sites.start(copy, "rescheduled", given);
    assert.deepEqual(await sites.settled(copy), ["acts"]);
    assert.deepEqual(sites.requests, []);
  });
}

scenario("a machine may gain and lose network cards, one at a time", async (sites, store) => {
  for (const deployment of [["a"], ["a", "b"], ["b"]]) {
    await (await sites.start(store, "host", { deployment }))();
  }
  assert.deepEqual(await sites.settled(store), ["acts"]);
});

scenario("a record of release 0.6.0 adopts the first deployment", async (sites, store) => {
  const place = { host: "host", store: "db", urls: ["http://host"], externalUrl: null };
  await searchForOriginal(sites.env, store, { ...locationOf({}), place });
  await (await sites.start(store, "host"))();
  const copy = await sites.clone(store);
  await sites.start(copy, "host", { deployment: ["two"] });
  assert.deepEqual(await sites.settled(store, copy), ["acts", "moved"]);
});

scenario("two deployments may share one store", async (sites, store) => {
  const other = { deployment: ["two"] };
  await sites.start(store, "a");
  await (await sites.start(store, "b", other))();
  assert.equal(await dismissMove(store, locationOf({})), true);
  await sites.start(store, "rescheduled", other);
  assert.deepEqual(await sites.settled(store), ["acts"]);
});

scenario("a disk snapshot finds its original at the start", async (sites, original) => {
  await sites.start(original, "production");
  const copy = await sites.clone(original);
  await sites.start(copy, "staging");
  assert.equal((await readStanding(copy))[1]?.original, "http://production");
  assert.deepEqual(await sites.settled(original, copy), ["acts", "found"]);
});

scenario("a disk snapshot finds an original that starts later", async (sites, original) => {
  await (await sites.start(original, "production"))();
  const copy = await sites.clone(original);
  await sites.start(copy, "staging");
  await sites.env.clock.sleep(searchMs / 2);
  await sites.start(original, "production");
  assert.deepEqual(await sites.settled(original, copy), ["acts", "found"]);
});

scenario("a disk snapshot that replaces the original goes on", async (sites, original) => {
  await (await sites.start(original, "old"))();
  const moved = await sites.clone(original);
  const stop = await sites.start(moved, "new");
  assert.deepEqual(await sites.settled(moved), ["acts"]);
  sites.requests.length = 0;
  await sites.start(original, "old");
  await stop();
  await sites.start(moved, "new");
  assert.deepEqual(await sites.settled(original, moved), ["acts", "acts"]);
  assert.deepEqual(sites.requests, [], "the search has ended");
});

scenario(
  "a disk snapshot at the old address does not stop the original",
  async (sites, original) => {
    await (await sites.start(original, "first-pod"))();
    const copy = await sites.clone(original);
    await sites.start(original, "second-pod");
    await sites.start(copy, "staging", { url: "http://first-pod" });
    assert.deepEqual(await sites.settled(original), ["acts"]);
  },
);

scenario("a copy finds a rescheduled original at the external URL", async (sites, original) => {
  const externalUrl = "https://registry";
  await (await sites.start(original, "first-pod", { externalUrl }))();
  sites.listening.set(externalUrl, original);
  for (let pod = 0; pod < 30; pod += 1) {
    await (await sites.start(original, `pod-${pod}`, { externalUrl }))();
  }
  const copy = await sites.clone(original);
  await sites.start(copy, "staging", { externalUrl });
  assert.deepEqual(await sites.settled(original, copy), ["acts", "found"]);
});

scenario("registries of one store ask each other once, and all act", async (sites, store) => {
  for (const host of ["a", "b", "c"]) await sites.start(store, host);
  assert.deepEqual(await sites.settled(store), ["acts"]);
  assert.equal(sites.requests.length, 3);
});

scenario("a registry of the same store is no original after lost commits", async (sites, store) => {
  await sites.start(store, "a");
  const before = await sites.entriesOf(store);
  await sites.start(store, "b");
  const key = (await readStanding(store))[0]?.search?.keys[0] ?? "";
  await sites.fill(store, before);
  await markFound(sites.env, store, { key, original: "http://a" });
  assert.deepEqual(await sites.settled(store), ["acts"]);
});

scenario("a restored backup asks no address, even that of a copy", async (sites, original) => {
  await sites.start(original, "production", { isDisconnected: true });
  const restored = await sites.clone(original, isBackedUp);
  await sites.start(restored, "drill", { fingerprint: "second" });
  assert.deepEqual(await sites.settled(restored), ["acts"]);
  assert.deepEqual(sites.requests, []);
});

scenario("another program at the old address gets only a random number", async (sites, store) => {
  await (await sites.start(store, "old"))();
  const other = await sites.newStore();
  await sites.start(other, "elsewhere");
  await sites.start(store, "new");
  for (const answer of ["<html>", "null", '{"salt":1}', '{"salt":"","proofs":[null]}', other]) {
    sites.listening.set("http://old", answer);
    await sites.env.clock.sleep(60_000);
  }
  assert.deepEqual(await sites.settled(store, other), ["acts", "acts"]);
  for (const { method, url, headers, body } of sites.requests) {
    assert.deepEqual([method, headers, body], ["GET", {}, undefined]);
    assert.match(url.href, /^http:\/\/old\/[\w./]+\?nonce=[\w-]{36}$/);
  }
  assert.equal(new Set(sites.requests.map(({ url }) => url.href)).size, sites.requests.length);
});

scenario("the loopback address of another host is not asked", async (sites, store) => {
  await (await sites.start(store, "old", { url: "http://127.0.0.1:8080" }))();
  await sites.start(store, "new");
  assert.deepEqual(sites.requests, []);
});

scenario("a copy stays disconnected until it is connected, for good", async (sites, original) => {
  await sites.start(original, "production");
  const copy = await sites.clone(original);
  await (await sites.start(copy, "staging", { isDisconnected: true }))();
  const stop = await sites.start(copy, "staging");
  assert.equal(await kindOf(copy), "disconnected");
  await connect(sites.env, copy);
  await stop();
  await sites.start(copy, "staging");
  assert.deepEqual(await sites.settled(copy), ["acts"]);
  assert.deepEqual(sites.requests, []);
});

scenario("backups get a new incarnation with the store, not with the pod", async (sites, store) => {
  await (await sites.start(store, "first-pod"))();
  await createHold(sites.env, store, { id: "backup", actor: "test" });
  const first = await withSnapshot(store, readIds);
  await (await sites.start(store, "second-pod"))();
  assert.deepEqual(await withSnapshot(store, readIds), first);
  for (const fingerprint of ["second", "third"]) {
    await (await sites.start(store, "second-pod", { fingerprint }))();
    const { incarnation, moved } = await withSnapshot(store, readIds);
    assert.notEqual(incarnation, first.incarnation);
    assert.equal(moved?.from, first.incarnation);
  }
});

scenario("a replica that began as a snapshot does not stop its source", async (sites, original) => {
  const externalUrl = "https://registry";
  const stop = await sites.start(original, "production", { externalUrl });
  const replica = await sites.clone(original);
  await sites.start(replica, "replica", { externalUrl });
  await connect(sites.env, replica);
  await stop();
  sites.listening.set(externalUrl, replica);
  await sites.start(original, "production", { externalUrl, url: "http://rescheduled" });
  assert.deepEqual(await sites.settled(original, replica), ["acts", "acts"]);
});

scenario("a disconnected copy stays so when it moves", async (sites, store) => {
  await sites.start(store, "staging", { isDisconnected: true });
  await sites.start(store, "staging", { database: "pooler" });
  assert.equal(await dismissMove(store, locationOf({})), false);
  assert.equal(
    (await withSnapshot(store, (at) => readReasonToWait(at, "sends")))?.kind,
    "disconnected",
  );
});

scenario("connect says whether it has ended a hold", async ({ env }, store) => {
  const original = "http://original.test";
  await store.transact(async (to) => copyRecord.put(to, null, { kind: "found", original }));
  assert.deepEqual(await connect(env, store), ok({ ended: "found", original }));
  assert.deepEqual(await connect(env, store), ok({ ended: "none" }));
});
