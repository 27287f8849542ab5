import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { debianLayer, filesLayer, npmLayer, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { changeUpdateState } from "../../advisories/update-state.store.ts";
import { artifacts, check, hasEnded, waitFor } from "../testing/scan-world.ts";

check(
  "a scan loads the advisories that it needs, and uses them while the feed is unreachable",
  async (world) => {
    const ecosystems = async (): Promise<{ name: string; state: string }[]> =>
      (await world.call("GET /system/advisories")).json.ecosystems;
    const feed = {
      npm: [osvRecord({ id: "CVE-2024-0001", ecosystem: "npm", name: "ws", severity: "HIGH" })],
      Debian: [osvRecord({ id: "CVE-2024-0002", ecosystem: "Debian:12", name: "bash" })],
    };
    await writeFeed(world.feed, feed);
    assert.equal((await world.scan(await world.image([npmLayer("ws", "1.0.0")]))).severity, "High");
    assert.deepEqual(
      (await ecosystems()).map(({ name }) => name),
      ["npm"],
    );

    await rm(world.feed, { recursive: true });
    await world.call("POST /system/advisories/update", { body: { full: true } });
    await waitFor(world.env, async () => (await ecosystems())[0]?.state === "failed");
    assert.equal((await world.scan(await world.image([npmLayer("ws", "2.0.0")]))).severity, "High");

    const debian = await world.image([debianLayer([{ name: "bash", version: "5" }])]);
    const failed = await world.scan(debian);
    assert.deepEqual([failed.scan_status, failed.summary], ["Error", undefined]);
    assert.ok(failed.error?.startsWith(`cannot update the Debian advisories from ${world.feed}: `));

    await writeFeed(world.feed, feed);
    await world.call("POST /system/advisories/update", { body: { ecosystems: ["Debian"] } });
    await waitFor(world.env, async () => (await ecosystems())[0]?.state === "ok");
    assert.equal((await world.scan(debian)).summary?.total, 1);
  },
  { loadsFeed: true },
);

check(
  "scans that wait for a first load delay no other scan, log its progress and survive a restart",
  async (world) => {
    await writeFeed(world.feed, {
      npm: [osvRecord({ id: "CVE-2024-0001", ecosystem: "npm", name: "ws" })],
      Debian: [osvRecord({ id: "CVE-2024-0002", ecosystem: "Debian:12", name: "bash" })],
    });
    // Another process is loading Debian.
    const progress = { phase: "reading", unit: "records", done: 5, total: 9 } as const;
    const running = { token: "other", renewedMs: world.env.clock.now(), isFull: false, progress };
    await changeUpdateState(world.store, "Debian", (state) => ({ ...state, running }));
    const waiting = [];
    for (let count = 0; count < 5; count += 1) {
      const image = await world.image([debianLayer([{ name: "bash", version: "5" }])]);
      await world.call(`POST ${artifacts}/${image.digest}/scan`);
      waiting.push(image);
    }
    assert.equal(
      (await world.scan(await world.image([npmLayer("ws", "1.0.0")]))).summary?.total,
      1,
    );
    const [first = assert.fail()] = waiting;
    const path = `${artifacts}/${first.digest}/scan/${(await world.overview(first))?.report_id}/log`;
    const line = "waiting for the first load of the Debian advisories: reading, 5 of 9 records";
    await waitFor(world.env, async () => (await world.call(`GET ${path}`)).text.includes(line));

    await world.restart(async () => {
      await changeUpdateState(world.store, "Debian", (state) => ({ ...state, running: null }));
    });
    for (const image of waiting)
      assert.equal((await world.settle(image, hasEnded)).summary?.total, 1);
  },
  { loadsFeed: true },
);

check("an image with too many findings fails its re-match and its scan", async (world) => {
  const manifest = JSON.stringify({ name: "ws", version: "1.0.0" });
  const copies = Array.from({ length: 501 }, (_, index) => [
    `${index}/node_modules/ws/package.json`,
    manifest,
  ]);
  const advisories = Array.from({ length: 400 }, (_, index) => ({
    id: `CVE-2024-${1000 + index}`,
    ecosystem: "npm",
    name: "ws",
  }));
  await world.publish("npm", [{ id: "CVE-2024-0001", ecosystem: "npm", name: "other" }]);
  const large = await world.image([filesLayer(Object.fromEntries(copies))]);
  const small = await world.image([npmLayer("ws", "1.0.0")]);
  assert.equal((await world.scan(large)).severity, "None");
  await world.scan(small);

  await world.publish("npm", advisories);
  await world.settle(small, ({ summary }) => summary?.total === 400);
  const rematched = await world.settle(large, ({ severity }) => severity !== "None");
  for (const { scan_status, error, summary } of [rematched, await world.scan(large)]) {
    assert.deepEqual(
      [scan_status, error, summary],
      ["Error", "the image has more than 200000 findings", undefined],
    );
  }
});
