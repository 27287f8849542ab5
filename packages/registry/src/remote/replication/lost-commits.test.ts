import assert from "node:assert/strict";
import { test } from "node:test";
import { skipEvents } from "../../base/events/tables.ts";
import { noteLostVersions } from "../../content/tags/tag-versions.ts";
import { by, caughtUp, openPeer, openPlainPeer, openSite } from "./testing/sites.ts";

for (const [kind, open] of [
  ["Sampan", openPeer],
  ["other", openPlainPeer],
] as const) {
  test(`${kind} replicas keep the lost pushes until later ones replace them`, async (t) => {
    const [site, replica] = await Promise.all([openSite(t), open(t)]);
    const read = (...tags: string[]) =>
      Promise.all(tags.map((tag) => replica.digestOf("library/app", tag)));
    const old = await site.push("library/app:moved", "old");
    await site.push("library/app:deleted", "old");
    const policy = await site.link(replica);
    await caughtUp(site, policy.id);

    // Only the replica shows the effects of the lost commits.
    const lost = await replica.push("library/app:moved", "lost");
    await replica.push("library/app:added", "lost");
    await replica.remove("library/app", "deleted");
    await site.store.transact(async (transaction) => {
      await skipEvents(transaction, 1_000);
      noteLostVersions(transaction, by().nowMs);
    });
    const later = await site.push("library/app:later", "later");
    await caughtUp(site, policy.id);
    assert.deepEqual(await read("moved", "added", "later"), [
      lost.digest,
      lost.digest,
      later.digest,
    ]);
    assert.deepEqual(await read("deleted"), [kind === "Sampan" ? null : old.digest]);

    for (const tag of ["moved", "added", "deleted"]) await site.push(`library/app:${tag}`, "old");
    await caughtUp(site, policy.id);
    assert.deepEqual(await read("moved", "added", "deleted"), Array(3).fill(old.digest));
  });
}
