import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Store } from "@sampan/kv/txn";
import { debianLayer, npmLayer, type TestAdvisory } from "@sampan/scanner/testing";
import type { Pushed } from "../../../access/api/testing/content.ts";
import { app } from "../../../access/api/testing/content.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { createArtifactContent } from "../../../content/artifacts/artifact-content.ts";
import { layerLists, scanRecords } from "../../../content/assessments/scan-records.store.ts";
import { readFeedRevision } from "../../advisories/advisories.store.ts";
import { createReports } from "../reports/reports.ts";
import { check, waitFor } from "../testing/scan-world.ts";
import { createInventories } from "./inventories.ts";
import { readMatchedRevision, registerSummary } from "./matched-revision.store.ts";
import { createMatcher } from "./matcher.ts";
import { rematch } from "./rematch.job.ts";

const advisory = (number: number, name: string): TestAdvisory => ({
  id: `CVE-2024-000${number}`,
  ecosystem: "npm",
  name,
  severity: "HIGH",
});

check("a feed change updates the affected summaries without reading a layer", async (world) => {
  const { env, store } = world;
  const recordOf = ({ digest }: Pushed) =>
    withSnapshot(store, (reader) => scanRecords.get(reader, { repository: app, digest }));
  const rematched = () =>
    waitFor(env, () =>
      withSnapshot(
        store,
        async (it) => (await readMatchedRevision(it)).revision === (await readFeedRevision(it)),
      ),
    );
  const totals = async (...all: Pushed[]) =>
    (await Promise.all(all.map(world.overview))).map((overview) => overview?.summary?.total);

  await world.publish("npm", [advisory(1, "ws"), advisory(2, "minimist")]);
  const lodash = npmLayer("lodash", "1.0.0");
  const ws = npmLayer("ws", "1.0.0");
  const minimist = npmLayer("minimist", "1.0.0");
  const affected = await world.image([lodash, ws]);
  const other = await world.image([minimist]);
  const index = await world.index([affected, other]);
  await world.scan(index);
  await world.settle(index, ({ summary }) => summary?.total === 2);
  // Otherwise the next re-match could also cover the first publication, which concerns `other`.
  await rematched();
  const before = { affected: await recordOf(affected), other: await recordOf(other) };

  await world.publish("npm", [advisory(1, "ws"), advisory(2, "minimist"), advisory(3, "lodash")]);
  assert.equal((await world.report(affected))?.vulnerabilities.length, 2);
  await rematched();
  assert.deepEqual(await totals(affected, other, index), [2, 1, 3]);
  assert.deepEqual(await recordOf(other), before.other);

  // A scan that matched before the change commits after the re-match has passed its record.
  const late = before.affected;
  assert.ok(late?.type === "image" && late.result !== null);
  const revision = late.result.feedRevision ?? 0;
  await store.transact(async (transaction) => {
    scanRecords.put(transaction, { repository: app, digest: affected.digest }, late);
    await registerSummary(transaction, revision);
  });
  await rematched();
  assert.deepEqual(await totals(affected, index), [2, 3]);

  // The finding of the first re-match must survive one that concerns another package.
  await world.publish("npm", [advisory(2, "minimist"), advisory(3, "lodash")]);
  await rematched();
  assert.deepEqual(await totals(affected, other, index), [1, 1, 2]);
  assert.deepEqual([lodash, ws, minimist].map(world.reads), [1, 1, 1]);
});

check("an outdated scan that commits during a re-match loses no finding", async (world) => {
  const { env, store, blobs } = world;
  const publish = (revision: number, ...names: string[]) =>
    world.publish("npm", [advisory(revision, "ws"), ...names.map((name) => advisory(0, name))]);
  await publish(1);
  const pushed = await world.image([npmLayer("lodash", "1.0.0"), npmLayer("ws", "1.0.0")]);
  await world.scan(pushed);
  const image = { repository: app, digest: pushed.digest };

  await world.restart(async () => {
    const keys = [scanRecords.key(image), layerLists.key(image)];
    const outdated = await withSnapshot(store, async (reader) => ({
      values: await reader.getMany(keys),
      revision: await readFeedRevision(reader),
    }));
    const commitOutdated = () =>
      store.transact(async (transaction) => {
        for (const [index, key] of keys.entries()) {
          transaction.put(key, outdated.values[index] ?? assert.fail());
        }
        await registerSummary(transaction, outdated.revision);
      });

    const content = createArtifactContent(env, { store, blobs });
    const inventories = createInventories(env, { store, blobs, content });
    const matcher = createMatcher(null);
    const reports = createReports({ content, inventories, matcher });
    const run = (on: Store) =>
      rematch({ env, store: on, inventories, matcher, reports }, new AbortController().signal);

    await publish(2, "lodash");
    await run(store);
    // The outdated scan commits before each of the re-match's snapshots and transactions in turn.
    for (let turn = 1, steps = 1; turn <= steps; turn += 1) {
      steps = 0;
      const interrupted = new Proxy(store, {
        get:
          (target, name) =>
          async (...args: unknown[]) => {
            steps += 1;
            if (steps === turn) await commitOutdated();
            return Reflect.get(target, name).apply(target, args);
          },
      });
      await publish(1 + 2 * turn, "lodash");
      await run(interrupted);
      await run(store);
      await publish(2 + 2 * turn, "lodash");
      await run(store);
      const record = await withSnapshot(store, (reader) => scanRecords.get(reader, image));
      assert.equal(record?.type === "image" && record.result?.summary.total, 2, `turn ${turn}`);
    }
  });
});

check(
  "a summary follows the ratings and overrides of records about other packages",
  async (world) => {
    const cve = "CVE-2024-0001";
    const erratum = (id: string, name: string, upstream: string[]): TestAdvisory => ({
      id,
      ecosystem: "Debian:12",
      name,
      fields: { upstream },
    });
    const debian = [
      erratum("DSA-1-1", "curl", [cve, "CVE-2024-0002"]),
      erratum("DEBIAN-CVE-2024-0002", "curl", []),
    ];
    const rate = (severity: "LOW" | "CRITICAL" | null) =>
      world.publish("npm", [
        advisory(9, "ws"),
        ...(severity === null ? [] : [{ ...advisory(1, "other"), severity }]),
      ]);
    await world.publish("Debian", [
      ...debian,
      { ...erratum("DSA-2-1", "zlib", []), ecosystem: "Debian:11" },
    ]);
    await rate(null);
    const image = await world.image([debianLayer([{ name: "curl", version: "1.0" }])]);
    assert.deepEqual((await world.scan(image)).summary?.summary, { Unknown: 2 });
    const expect = (counts: object) =>
      world.settle(image, ({ summary }) => isDeepStrictEqual(summary?.summary, counts));

    await rate("CRITICAL");
    await expect({ Critical: 1, Unknown: 1 });
    await rate("LOW");
    await expect({ Low: 1, Unknown: 1 });
    await rate(null);
    await expect({ Unknown: 2 });

    await world.publish("Debian", [
      ...debian,
      { ...erratum(`DEBIAN-${cve}`, "curl", []), ecosystem: "Debian:11" },
    ]);
    await expect({ Unknown: 1 });
    await world.publish("Debian", [
      ...debian,
      { ...erratum("DSA-2-1", "zlib", []), ecosystem: "Debian:11" },
    ]);
    await expect({ Unknown: 2 });
  },
);
