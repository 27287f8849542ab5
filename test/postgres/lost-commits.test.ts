// Two running registries through two failovers to an asynchronous standby: one that loses nothing,
// and one that loses the last commits. A third registry is their replica.

import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { waitFor } from "../harness/wait.ts";
import { startDatabase } from "./database.ts";
import { startRegistry } from "./registry-client.ts";
import { adminPassword, newFolder } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";

test("two registries keep working through failovers", { skip }, async (t) => {
  const database = await startDatabase(t);
  const shared = {
    SAMPAN_STORE: database.url,
    SAMPAN_WEBHOOK_ALLOW: "127.0.0.1/32",
  };
  const blobs = newFolder();
  const [one, replica] = await Promise.all([startRegistry(t, shared, blobs), startRegistry(t, {})]);
  const other = await startRegistry(t, shared, blobs);
  const both = [one, other];
  const webhook = await startWebhook(t);
  const credential = { type: "basic", access_key: "admin", access_secret: adminPassword };
  const endpoint = { name: "replica", type: "docker-registry", url: replica.url, credential };
  await one.create("replication/policies", {
    name: "to-replica",
    dest_registry: { id: await one.create("registries", endpoint) },
    trigger: { type: "event_based" },
    enabled: true,
    override: true,
  });
  await one.create("projects/library/webhook/policies", {
    name: "pushes",
    enabled: true,
    event_types: ["PUSH_ARTIFACT"],
    targets: [{ type: "http", address: webhook.url }],
  });

  /** Pushes one tag through each registry, and waits for the effects. */
  async function pushToBoth(...tags: [string, string]): Promise<void> {
    const digests = [await one.push(tags[0]), await other.push(tags[1])];
    for (const [at, tag] of tags.entries()) {
      const digest = digests[at] ?? "";
      for (const registry of both) equal(await registry.resolve(tag), digest);
      await waitFor(`the replica of ${tag}`, async () => (await replica.resolve(tag)) === digest);
      await waitFor(`the webhook of ${tag}`, () => webhook.received().includes(digest));
    }
  }

  await t.test("a failover that loses nothing needs no administrator", async () => {
    const standby = await database.addStandby();
    await pushToBoth("first", "latest");
    const before = new Set([...(await one.findings()), ...(await other.findings())]);
    // A slow failover raises this finding, which clears by itself.
    before.add("requests-failing");
    await database.failOver(standby, "stop");
    await pushToBoth("second", "latest");
    for (const registry of both) {
      notEqual(await registry.resolve("first"), null);
      const added = (await registry.findings()).filter((check) => !before.has(check));
      deepEqual(added, []);
    }
  });

  await t.test("after lost commits, new pushes have all their effects", async () => {
    const standby = await database.addStandby();
    await standby.stop();
    const lostId = await one.create("projects", { project_name: "lost" });
    await pushToBoth("lost", "latest");
    await database.failOver(standby, "kill");
    await pushToBoth("third", "latest");
    ok((await other.create("projects", { project_name: "new" })) > lostId);
    const finding = "store-lost-commits";
    for (const registry of both) {
      equal(await registry.resolve("lost"), null);
      notEqual(await registry.resolve("second"), null);
      ok((await registry.findings()).includes(finding));
    }
    await one.post("system/store/accept-loss", {});
    for (const registry of both) ok(!(await registry.findings()).includes(finding));
    deepEqual(JSON.parse(String((await other.post("system/store/check", {})).body)).findings, []);
  });
  await Promise.all([one.stop(), other.stop(), replica.stop()]);
});

async function startWebhook(t: TestContext) {
  let received = "";
  const server = createServer((request, response) => {
    request.on("data", (chunk) => {
      received += chunk;
    });
    request.on("end", () => response.end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, received: () => received };
}
