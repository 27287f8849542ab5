// Blocks travel between whole registries.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { conceal } from "@sampan/oci/model";
import { allRepositories, withSnapshot } from "../../base/index.ts";
import { copyRecord } from "../../base/meta/copy.ts";
import { listBlocks } from "../../content/index.ts";
import {
  openPlainPeer,
  openSite,
  runPolicy,
  type Site,
  until,
} from "../replication/testing/sites.ts";
import { readPages } from "./pages.store.ts";
import { takePage } from "./receive.store.ts";
import { block, pull, statusesOf, unblock } from "./testing/requests.ts";

const manual = { trigger: { type: "manual" }, deletion: false } as const;
const sampan = ({ url }: Site) => ({ url, type: "harbor" });
const answers = (site: Site, name: string, status: number) =>
  until(async () => (await statusesOf(site, name))[0] === status);

for (const direction of ["push", "pull"] as const) {
  test(`a deleted image's block and its undo reach a ${direction} replica after an outage`, async (t) => {
    const [source, replica] = [await openSite(t), await openSite(t)];
    const [first, second] = [
      await source.push("library/app:1", "a"),
      await source.push("library/app:2", "b"),
    ];
    const [owner, other] = direction === "push" ? [source, replica] : [replica, source];
    const { id } = await owner.link(sampan(other), { ...manual, direction });
    equal((await runPolicy(owner, id)).status, "Succeed");
    await replica.api("POST", "/projects", { project_name: "own" });
    await replica.push("own/app:1", "a");
    let refused = 0;
    other.faults.intercept = (request) => {
      if (request.url?.includes("/system/")) return false;
      refused += Number(request.url?.includes("/blocks"));
      return Boolean(request.socket.destroy());
    };
    await source.remove("library/app", first.digest);
    for (const { digest } of [first, second])
      await block(source, `library/app@${digest}`, "leaked key");
    await block(replica, second.digest, "our own");
    await until(() => refused > 0);
    other.faults.intercept = null;
    await answers(replica, "library/app:1", 451);
    match(await pull(replica, "library/app:1"), /leaked key/);
    deepEqual(await statusesOf(replica, "own/app:1"), [200]);
    for (const { digest } of [second, first]) await unblock(source, digest);
    await answers(replica, "library/app:1", 200);
    match(await pull(replica, "library/app:2"), /^451.*our own/);
  });
}

for (const prefix of ["library/", "library/upstream/"]) {
  test(`a receiver in ${prefix} recognizes an image that its source project lacks`, async (t) => {
    const [source, receiver] = [await openSite(t), await openSite(t)];
    await source.api("POST", "/projects", { project_name: "kept" });
    await receiver.api("POST", "/projects", { project_name: "own" });
    const platform = await source.push("kept/app", "a");
    const index = await source.pushIndex("kept/app:1", [platform]);
    const unrelated = await source.push("kept/app:2", "b");
    await receiver.push(`${prefix}app:1`, "a");
    await receiver.push("own/app:2", "b");
    for (const { digest } of [index, unrelated]) await block(source, digest);
    async function exchange(): Promise<string> {
      const view = { project: "library", repositories: allRepositories, hasForeign: false };
      const sender = { source: "registry 1", actor: "replication", origin: "library", prefix };
      const pages = await withSnapshot(source.store, (reader) => readPages(reader, view));
      for (const page of pages) ok((await takePage(receiver.env, receiver.store, sender, page)).ok);
      return JSON.stringify(pages);
    }
    const sent = await exchange();
    for (const { digest } of [platform, index, unrelated]) ok(!sent.includes(digest));
    await answers(receiver, `${prefix}app:1`, 451);
    deepEqual(await statusesOf(receiver, "own/app:2"), [200]);
    // The nodes need the plain digest. Only a replica keeps what it lacks, for its own replicas.
    const stored = await withSnapshot(receiver.store, listBlocks);
    deepEqual(Object.fromEntries(stored.map(({ digest, manifests }) => [digest, manifests])), {
      [conceal(index.digest)]: [platform.digest],
      ...(prefix === "library/" && { [conceal(unrelated.digest)]: [] }),
    });
    await unblock(source, index.digest);
    await exchange();
    await answers(receiver, `${prefix}app:1`, 200);
  });
}

test("a registry that may be a copy adds blocks at its replica, and lifts none", async (t) => {
  const [source, replica] = [await openSite(t), await openSite(t)];
  const first = await source.push("library/app:1", "a");
  await source.push("library/app:2", "b");
  await runPolicy(source, (await source.link(sampan(replica), manual)).id);
  await block(source, first.digest);
  await answers(replica, "library/app:1", 451);
  await source.store.transact(async (it) =>
    copyRecord.put(it, null, { kind: "restored", sinceMs: 1 }),
  );
  await unblock(source, first.digest);
  await block(source, "library/app:2");
  await answers(replica, "library/app:2", 451);
  deepEqual(await statusesOf(replica, "library/app:1"), [451]);
});

test("an undo is final between two registries that replicate to each other", async (t) => {
  const [one, two] = [await openSite(t), await openSite(t)];
  const { digest } = await one.push("library/app:1", "a");
  await runPolicy(one, (await one.link(sampan(two), manual)).id);
  await runPolicy(two, (await two.link(sampan(one), manual)).id);
  await block(one, digest);
  await until(() => one.requests.includes("PUT /api/v2.0/replication/blocks"));
  await unblock(one, digest);
  deepEqual(await statusesOf(one, "library/app:1"), [200]);
  await answers(two, "library/app:1", 200);
});

test("replication does not send a blocked image to another product", async (t) => {
  const [source, peer] = [await openSite(t), await openPlainPeer(t)];
  await source.push("library/app:1", "a");
  const good = await source.push("library/app:2", "b");
  await block(source, "library/app:1");
  equal((await runPolicy(source, (await source.link(peer, manual)).id)).status, "Succeed");
  equal(await peer.digestOf("library/app", "1"), null);
  equal(await peer.digestOf("library/app", "2"), good.digest);
});

test("a proxy cache refuses what its upstream blocks, also in an outage", async (t) => {
  const [upstream, cache] = [await openSite(t), await openSite(t)];
  const { digest } = await upstream.push("library/app:1", "a");
  await upstream.push("library/app:2", "b");
  await upstream.push("library/app:3", "c");
  const id = await cache.api("POST", "/registries", { name: "up", ...sampan(upstream) });
  await cache.api("POST", "/projects", { project_name: "cache", registry_id: id });
  deepEqual(await statusesOf(cache, "cache/library/app:1"), [200]);
  await until(() => cache.digestOf("cache/library/app", "1"));
  await block(cache, (await upstream.digestOf("library/app", "3")) ?? "", "only here");
  match(await pull(cache, "cache/library/app:3"), /^451.*only here/);
  for (const tag of [1, 2]) await block(upstream, `library/app:${tag}`, "malware");
  deepEqual(await statusesOf(cache, "cache/library/app:1", "cache/library/app:2"), [451, 451]);
  await answers(cache, `cache/library/app@${digest}`, 451);
  upstream.faults.intercept = (request) => Boolean(request.socket.destroy());
  match(await pull(cache, "cache/library/app:1"), /^451.*malware/);
  upstream.faults.intercept = null;
  await unblock(upstream, digest);
  await answers(cache, "cache/library/app:1", 200);
});
