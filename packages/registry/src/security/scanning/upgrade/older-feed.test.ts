// Scans with the advisories that release 0.2.0 stored, while the feed cannot be read.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { debianLayer, filesLayer, npmLayer } from "@sampan/scanner/testing";
import { json } from "../../../base/meta/table.ts";
import { advisoryHeads, affectedEntries, feedContents } from "../../advisories/tables.store.ts";
import { check, type ScanWorld } from "../testing/scan-world.ts";

const head = { modifiedMs: 1, publishedMs: null, summary: "", cvss: null, links: [], cweIds: [] };
/** The values of release 0.2.0, which has no index of ratings. */
const records = [
  {
    ecosystem: "npm",
    release: "npm",
    entry: { key: "npm|ws", ranges: [{ fixed: "2.0.0" }] },
    fields: { id: "GHSA-aaaa-bbbb-cccc", aliases: ["CVE-2024-1000"], cves: [], severity: "High" },
  },
  {
    ecosystem: "Debian",
    release: "Debian:12",
    entry: { key: "Debian:12|bash", ranges: [{ fixed: "6" }] },
    fields: { id: "DSA-5000-1", aliases: [], cves: ["CVE-2024-2000"], severity: null },
  },
];

async function storeOlderFeed({ store, feed }: ScanWorld): Promise<void> {
  await rm(feed, { recursive: true });
  const position = { source: feed, format: 1, version: null, fullLoadMs: 1, newestMs: 1 };
  await store.transact(async (transaction) => {
    for (const { ecosystem, release, entry, fields } of records) {
      const contents = { position, advisories: 1, releases: { [release]: 1 } };
      const of = { ecosystem, id: fields.id };
      feedContents.put(transaction, ecosystem, contents);
      transaction.put(advisoryHeads.key(of), json().encode({ ...head, ...fields }));
      affectedEntries.put(transaction, { ...of, lookup: entry.key }, { affected: [entry] });
    }
  });
}

check(
  "the advisories of 0.2.0 match until they are converted again",
  async (world) => {
    await world.restart(() => storeOlderFeed(world));
    const bash = debianLayer([{ name: "bash", version: "5" }]);
    const image = await world.image([bash, npmLayer("ws", "1.0.0")]);
    await world.scan(image);
    const found = (await world.report(image))?.vulnerabilities ?? [];
    assert.deepEqual(found.map((it) => `${it.id} ${it.severity} ${it.fix_version}`).sort(), [
      "CVE-2024-1000 High 2.0.0",
      "CVE-2024-2000 Unknown 6",
    ]);
  },
  { loadsFeed: true },
);

check(
  "an ecosystem that fails to load is a gap if 0.2.0 scanned the image without it",
  async (world) => {
    await world.restart(() => storeOlderFeed(world));
    const list = JSON.stringify({ packages: [{ name: "a/b", version: "1.0.0" }] });
    const scanWith = async (path: string) =>
      world.scan(await world.image([npmLayer("ws", "1.0.0"), filesLayer({ [path]: list })]));
    const { scan_status, summary, coverage } = await scanWith("srv/vendor/composer/installed.json");
    assert.deepEqual([scan_status, summary?.total], ["Success", 1]);
    assert.match(coverage?.reasons.join() ?? "", /Packagist is not covered/);
    assert.equal((await scanWith("srv/composer.lock")).scan_status, "Error");
  },
  { loadsFeed: true },
);
