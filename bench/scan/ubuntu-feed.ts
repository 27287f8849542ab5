// Measures the first load of a generated feed of Ubuntu's size from a web server, and then a day on
// which 30,000 of its records change. SAMPAN_BENCH_FEED_SHARE=0.05 runs a twentieth, without targets.

import { once } from "node:events";
import { createReadStream, mkdirSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, join } from "node:path";
import { pipeline } from "node:stream";
import { buildImage } from "@sampan/oci/testing";
import type { ApiAdvisoryStatus } from "@sampan/registry/schema";
import { dpkgStatus, filesLayer, osRelease } from "@sampan/scanner/testing";
import { waitFor } from "#harness/wait";
import { BenchRefusal, type Row } from "../harness/result.ts";
import type { Client } from "../registry/requests.ts";
import {
  type Cost,
  costOf,
  get,
  polling,
  post,
  pushImage,
  scanImage,
  withRegistry,
} from "./registry.ts";
import { costRow, memoryTarget, target } from "./rows.ts";
import { packageOf, ubuntuRecord } from "./ubuntu-records.ts";
import { pack, ZipWriter } from "./zip-writer.ts";

const realRecords = 74_000;
const realBytes = 815e6;
const realChanges = 30_000;
const cpuTarget = target(300);
const changedTime = "2025-06-01T00:00:00.000Z";

export async function benchUbuntuFeed(directory: string, rounds: number): Promise<Row[]> {
  const share = Number(process.env["SAMPAN_BENCH_FEED_SHARE"] ?? 1);
  if (!(share >= 0.001 && share <= 1))
    throw new BenchRefusal("SAMPAN_BENCH_FEED_SHARE must be 0.001 to 1");
  const count = Math.round(realRecords * share);
  const [before, after] = [join(directory, "before"), join(directory, "after")];
  const { bytes, changes } = writeDays(before, after, count);
  if (bytes < realBytes * share * 0.99) throw new Error(`the archive has only ${bytes} bytes`);
  const image = buildImage([
    filesLayer({
      "etc/os-release": osRelease("ubuntu", "24.04"),
      "var/lib/dpkg/status": dpkgStatus([{ name: packageOf(0), version: "0.1-1" }]),
    }),
  ]);

  let day = before;
  const web = createServer(({ method, url = "" }, response) => {
    const path = join(day, basename(url));
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return void response.writeHead(404).end();
    response.writeHead(200, { "Content-Length": stats.size, ETag: `"${basename(day)}"` });
    if (method === "HEAD") response.end();
    else pipeline(createReadStream(path), response, () => undefined);
  }).listen(0, "127.0.0.1");
  await once(web, "listening");
  const feed = `http://127.0.0.1:${(web.address() as AddressInfo).port}`;

  const loads: Cost[] = [];
  const days: Cost[] = [];
  try {
    for (let round = 1; round <= rounds; round++) {
      await withRegistry(join(directory, `round-${round}`), feed, async ({ server, client }) => {
        day = before;
        loads.push((await costOf(server, () => update(client, count)))[0]);
        await pushImage(client, "app", image);
        if ((await scanImage(client, "app", image)) === 0)
          throw new Error("the scan has no findings");
        day = after;
        const [cost, newest] = await costOf(server, () => update(client, count));
        if (Date.parse(newest) !== Date.parse(changedTime))
          throw new Error("the changes were not loaded");
        days.push(cost);
      });
      console.error(`Ubuntu feed: round ${round} of ${rounds}`);
    }
  } finally {
    web.close();
  }
  const size = `${count.toLocaleString("en")} records, ${Math.round(bytes / 1e6)} MB`;
  const load = `load of an Ubuntu feed with ${size}`;
  const change = `update of ${changes.toLocaleString("en")} of its records`;
  return [
    costRow(load, loads, "seconds"),
    costRow(load, loads, "cpuSeconds", share === 1 ? cpuTarget : null),
    costRow(load, loads, "megabytes", share === 1 ? memoryTarget : null),
    costRow(change, days, "seconds"),
    costRow(change, days, "cpuSeconds"),
    costRow(change, days, "megabytes", share === 1 ? memoryTarget : null),
  ];
}

/** Updates the feed, checks that it has every record, and returns the time of the newest. */
async function update(client: Client, count: number): Promise<string> {
  await post(client, "/system/advisories/update", { ecosystems: ["Ubuntu"] });
  const readStatus = async () => {
    const [ubuntu] = (await get<ApiAdvisoryStatus>(client, "/system/advisories")).ecosystems;
    return ubuntu === undefined || ["queued", "updating"].includes(ubuntu.state) ? null : ubuntu;
  };
  const status = await waitFor("the update", readStatus, polling);
  if (status.state !== "ok" || status.advisories !== count || status.skipped > 0) {
    throw new Error(`the update failed: ${JSON.stringify(status)}`);
  }
  return status.newest_record_time ?? "";
}

/** Writes the archive and the list of two days. The changes are spread over all kinds of record. */
function writeDays(
  before: string,
  after: string,
  count: number,
): { bytes: number; changes: number } {
  for (const folder of [before, after]) mkdirSync(folder);
  const first = new ZipWriter(join(before, "all.zip"));
  const second = new ZipWriter(join(after, "all.zip"));
  const lines: Record<"first" | "same" | "changed", string[]> = {
    first: [],
    same: [],
    changed: [],
  };
  const packed = (record: object) => pack(Buffer.from(JSON.stringify(record)));
  for (let index = count - 1; index >= 0; index--) {
    const modified = new Date(Date.UTC(2024, 0) + index * 600_000).toISOString();
    const record = ubuntuRecord(index, modified, false);
    const entry = packed(record);
    const isChanged = index % 37 < (37 * realChanges) / realRecords;
    first.add(`${record.id}.json`, entry);
    second.add(
      `${record.id}.json`,
      isChanged ? packed(ubuntuRecord(index, changedTime, true)) : entry,
    );
    lines.first.push(`${modified},${record.id}\n`);
    lines[isChanged ? "changed" : "same"].push(
      `${isChanged ? changedTime : modified},${record.id}\n`,
    );
  }
  first.close();
  second.close();
  writeFileSync(join(before, "modified_id.csv"), lines.first.join(""));
  writeFileSync(join(after, "modified_id.csv"), [...lines.changed, ...lines.same].join(""));
  console.error(`Ubuntu feed: ${first.bytes} bytes, ${first.expandedBytes} uncompressed`);
  return { bytes: first.bytes, changes: lines.changed.length };
}
