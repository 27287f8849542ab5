// A whole registry on a store that has lost a purge.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { openSite } from "../../remote/replication/testing/sites.ts";
import { referenceOf } from "../../remote/replication/transfer/item.core.ts";
import { JournalWriter } from "../journal/writer.job.ts";
import { recordLoss } from "../lost-commits/decision.ts";

/** Returns whether the purged image and another one are served. */
async function pullAfterLoss(t: TestContext, { isReadOnly = false }): Promise<boolean[]> {
  const site = await openSite(t);
  const journal = () => new JournalWriter(site.env, site, { instance: "first" }).catchUp();
  const all = () => withSnapshot(site.store, (reader) => entriesOf(reader, "S"));
  await site.push("library/app:good", "good");
  await site.push("library/app:leaked", "secret");
  await site.first.stop();
  await journal();
  const saved = await all();
  await site.api("DELETE", "/projects/library/repositories/app/artifacts/leaked?permanent=true");
  await journal();
  const lost = await all();
  await site.store.transact(async (transaction) => {
    for (const { key } of lost) transaction.delete(key);
    for (const { key, value } of saved) transaction.put(key, value);
    await recordLoss(transaction, { evidence: "it was restored" });
  });
  const change = { read_only: isReadOnly };
  value(
    await changeConfiguration(site.store, { actor: "ann", nowMs: site.env.clock.now(), change }),
  );

  const app = site
    .startProcess("second")
    .registry.localRepository(repository("library/app"), "ann");
  const heads = await Promise.all(
    ["leaked", "good"].map((it) => app.headManifest(referenceOf(it))),
  );
  return heads.map(({ ok }) => ok);
}

test("the first pull after a lost purge does not get the image", async (t) => {
  assert.deepEqual(await pullAfterLoss(t, {}), [false, true]);
});

test("while a lost purge cannot be repeated, only its image is refused", async (t) => {
  assert.deepEqual(await pullAfterLoss(t, { isReadOnly: true }), [false, true]);
});
