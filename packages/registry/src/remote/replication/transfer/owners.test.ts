import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { deletePage } from "../../../base/meta/table-scans.ts";
import { by, caughtUp, openPeer, openSite, runPolicy, type Site, until } from "../testing/sites.ts";
import { policyOwners } from "./owners.store.ts";

const flat = "library/app";
const manual = {
  destNamespace: "library",
  destNamespaceReplaceCount: 2,
  trigger: { type: "manual" },
} as const;
const taken = /library\/app already holds the copies of library\/web\/app; .*--flatten/;

/** Leaves the records as release 0.6.0 has written them. */
async function forgetOwners(site: Site, policy: number): Promise<void> {
  await site.store.transact((at) => deletePage(at, policyOwners.range({ policy })));
}

for (const direction of ["push", "pull"] as const) {
  test(`a ${direction} policy fails the second repository with a name, also after an upgrade`, async (t) => {
    const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
    const [source, target] = direction === "push" ? [site, peer] : [peer, site];
    const policy = await site.link(peer, { ...manual, direction });
    const web = await source.push("library/web/app:latest", "web");
    equal((await runPolicy(site, policy.id)).status, "Succeed");
    const db = await source.push("library/db/app:latest", "db");
    await source.push("library/db/app:other", "db");
    for (const isUpgraded of [true, false]) {
      if (isUpgraded) await forgetOwners(site, policy.id);
      match(JSON.stringify(await site.replication.dryRun(policy.id)), taken);
      const { status, succeed, failed } = await runPolicy(site, policy.id);
      deepEqual([status, succeed, failed], ["Failed", 1, 1]);
      deepEqual(
        [await target.digestOf(flat, "latest"), await target.digestOf(flat, "other")],
        [web.digest, null],
      );
    }
    const filters = [{ type: "name", value: "library/db/*" }] as const;
    ok((await site.replication.updatePolicy(policy.id, { ...policy, filters }, by())).ok);
    equal((await runPolicy(site, policy.id)).status, "Succeed");
    equal(await target.digestOf(flat, "other"), db.digest);
  });
}

test("of two new repositories with a name, one is copied", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await site.link(peer, { ...manual, direction: "pull" });
  for (const name of ["library/app:a", "library/db/app:b"]) await peer.push(name, name);
  const { succeed, failed } = await runPolicy(site, id);
  deepEqual([succeed, failed], [1, 1]);
  const copied = await Promise.all(["a", "b"].map((tag) => site.digestOf(flat, tag)));
  equal(copied.filter((digest) => digest !== null).length, 1);
});

test("events of the second repository change nothing, until the first is gone from both sides", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await site.link(peer, { destNamespace: "library" });
  const web = await site.push("library/web/app:latest", "web");
  await caughtUp(site, id);
  await forgetOwners(site, id);
  await site.push("library/db/app:latest", "db");
  match((await until(async () => (await site.replication.status(id))?.failures[0])).message, taken);
  await site.remove("library/db/app", "latest");
  await caughtUp(site, id);
  equal(await peer.digestOf(flat, "latest"), web.digest);

  await site.remove("library/web/app", "latest");
  await caughtUp(site, id);
  const db = await site.push("library/db/app:v2", "db");
  await until(async () => (await peer.digestOf(flat, "v2")) === db.digest);
});
