import assert from "node:assert/strict";
import { test } from "node:test";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { replicationPolicies } from "./policies/policies.store.ts";
import { readBacklog } from "./policies/status.job.ts";
import { caughtUp, openPeer, openSite } from "./testing/sites.ts";
import { policyActivities } from "./workers/changes.store.ts";

test("a damaged policy delays only itself, and misses no push", async (t) => {
  const [site, waiting, served] = await Promise.all([openSite(t), openPeer(t), openPeer(t)]);
  const [damaged, sound] = [await site.link(waiting), await site.link(served)];
  for (const { id } of [damaged, sound]) await caughtUp(site, id);
  const { store } = site;
  await store.transact(async (at) => at.put(replicationPolicies.key(damaged.id), Buffer.from("{")));
  const { digest } = await site.push("library/app:v1", "one");
  await caughtUp(site, sound.id);
  assert.equal(await served.digestOf("library/app", "v1"), digest);
  assert.equal((await withSnapshot(store, (reader) => readBacklog(reader, 0))).count, 0);

  await store.transact(async (at) => replicationPolicies.put(at, damaged.id, damaged));
  await caughtUp(site, damaged.id);
  assert.equal(await waiting.digestOf("library/app", "v1"), digest);
});

test("a damaged record of pending work delays no other policy", async (t) => {
  const [site, served] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await site.link(served);
  await caughtUp(site, id);
  await site.store.transact(async (at) => at.put(policyActivities.key(id + 1), Buffer.from("{")));
  const { digest } = await site.push("library/app:v1", "one");
  await caughtUp(site, id);
  assert.equal(await served.digestOf("library/app", "v1"), digest);
});
