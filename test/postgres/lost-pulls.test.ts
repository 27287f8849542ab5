// A failover to an asynchronous standby that lacks only pulls needs no administrator.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { waitFor } from "../harness/wait.ts";
import { startDatabase } from "./database.ts";
import { startRegistry } from "./registry-client.ts";
import { newFolder } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";

test("a failover that loses only pulls leaves no finding", { skip }, async (t) => {
  const database = await startDatabase(t);
  const blobs = newFolder();
  const registry = await startRegistry(t, { SAMPAN_STORE: database.url }, blobs);
  const digest = await registry.push("v1");
  const standby = await database.addStandby();
  await standby.stop();
  // A slow failover raises the last finding, which clears by itself.
  const before = new Set([...(await registry.findings()), "requests-failing"]);

  async function countPulls(): Promise<number> {
    const repository = await registry.get("projects/library/repositories/app");
    return (repository as { readonly pull_count: number }).pull_count;
  }
  const folder = join(blobs, "sampan.epochs");
  const witnessesPull = (name: string) =>
    name.startsWith("witness-") && readFileSync(join(folder, name), "utf8").includes(" since ");
  await registry.pull("v1");
  await waitFor("the pull count", async () => (await countPulls()) === 1);
  await waitFor("a witness of the pull's event", () => readdirSync(folder).some(witnessesPull));
  await database.failOver(standby, "kill");

  equal(await registry.resolve("v1"), digest);
  equal(await countPulls(), 0);
  equal(await registry.push("v2"), await registry.resolve("v2"));
  match(registry.log(), /the metadata store has changed/);
  doesNotMatch(registry.log(), /has lost commits/);
  const added = (await registry.findings()).filter((check) => !before.has(check));
  deepEqual(added, []);
  await registry.stop();
});
