// The steps of docs/guides/kv-recovery.md, with real processes: PD loses its data, and then two of
// three stores are lost.

import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import { type Child, expectRefusal, launch, run } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";
import { startRegistry } from "../postgres/registry-client.ts";
import { newFolder } from "../postgres/registry-process.ts";

const sampan = join(root, "packages/cli/bin/sampan.cjs");
const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });
const polling = { pollMs: 500, retryErrors: true };

interface StoresPage {
  readonly stores: readonly { store: { id: number; address: string; state_name: string } }[];
}

async function startCluster(t: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), "sampan-recovery-"));
  const children: Child[] = [];
  t.after(async () => {
    await Promise.all(children.map((child) => child.kill()));
    await rm(folder, { recursive: true });
  });
  const serve = (role: string, name: string, ...flags: readonly string[]): Child => {
    const data = join(folder, name);
    const child = launch(process.execPath, [sampan, "serve", role, "--data", data, ...flags]);
    children.push(child);
    return child;
  };
  const address = async () => `127.0.0.1:${await freePort()}`;
  const pd = await address();
  const addresses = [await address(), await address(), await address()] as const;
  const startStore = (at: 0 | 1 | 2) =>
    serve("kv", `${at}`, "--pd", pd, "--store-listen", addresses[at], "--status-listen", "off");
  const page = async (path: string) => (await fetch(`http://${pd}/pd/api/v1/${path}`)).text();
  const recover = [sampan, "kv", "recover", "--pd", pd];

  const firstPd = serve("pd", "pd", "--pd-listen", pd);
  const stores = [startStore(0), startStore(1), startStore(2)] as const;
  const hasVoters = async () => {
    const peers: { role_name: string }[] = JSON.parse(await page("regions")).regions[0].peers;
    return peers.filter(({ role_name }) => role_name === "Voter").length === 3;
  };
  await waitFor("three voters", hasVoters, polling);
  /** Gives up all stores but the first, and returns the report. */
  const forceRecovery = async () => {
    const silent = async () => {
      const { stores: all } = JSON.parse(await page("stores")) as StoresPage;
      const lost = all.map(({ store }) => store).filter((store) => store.address !== addresses[0]);
      return lost.every(({ state_name }) => state_name !== "Up") && lost.map(({ id }) => id).join();
    };
    const lost = await waitFor("silent stores", silent, polling);
    return run(process.execPath, [...recover, "--lost", lost, "--yes"]);
  };
  return { pd, addresses, firstPd, stores, serve, startStore, recover, forceRecovery };
}

test("sampan kv recover rebuilds PD, and then serves the keys of one of three stores", async (t) => {
  const { pd, addresses, firstPd, stores, serve, startStore, recover, forceRecovery } =
    await startCluster(t);
  const client = await openClient(env, { transport: createGrpcTransport() }, { endpoints: [pd] });
  t.after(() => client.close());
  const put = async (value: string) => {
    const transaction = await client.begin();
    transaction.put("key", value);
    await transaction.commit();
    return true;
  };
  const get = async () => String(await (await client.begin()).get("key"));
  await put("first");

  // One store starts while PD is empty, and the others keep running.
  await Promise.all([firstPd.kill(), stores[0].kill()]);
  serve("pd", "new-pd", "--pd-listen", pd);
  const survivor = startStore(0);
  await survivor.waitFor("its advice", () => /run sampan kv recover/.test(survivor.output()));
  await expectRefusal(process.execPath, recover, { says: /No key range loses.*Pass --yes/s });
  assert.match(await run(process.execPath, [...recover, "--yes"]), /recovery has finished/);
  assert.equal(await waitFor("a read", get, polling), "first");
  await waitFor("a write", () => put("second"), polling);
  const isReady = async () => (await fetch(`http://${addresses[0]}/readyz`)).ok;
  await waitFor("the restarted store", isReady, polling);

  await Promise.all([stores[1].kill(), stores[2].kill()]);
  const report = await forceRecovery();
  assert.match(report, /\(first key\) +\(end\) +writes that store \d+ lacks/);
  assert.equal(await get(), "second");
  await put("third");

  const returned = startStore(1);
  assert.equal((await returned.ended).code, 1);
  assert.match(returned.output(), /was declared lost by sampan kv recover/);
});

test("a running registry notices the commits that a forced recovery loses", async (t) => {
  const { pd, stores, startStore, forceRecovery } = await startCluster(t);
  const blobs = newFolder();
  const registry = await startRegistry(t, { SAMPAN_STORE: `tikv://${pd}` }, blobs);
  const blobFiles = async () =>
    (await readdir(blobs, { recursive: true }))
      .filter((name) => /\b[0-9a-f]{2}\//.test(name))
      .sort();
  const kept = await registry.push("latest");
  // The first store may also lack the last commits before it stops.
  await registry.push("spare");

  await stores[0].kill();
  const lostId = await registry.create("projects", { project_name: "lost" });
  for (const tag of ["lost", "latest"]) {
    assert.equal(await registry.push(tag), await registry.resolve(tag));
  }
  const files = await blobFiles();
  assert.ok(files.length >= 8, "each blob has a file");
  await Promise.all([stores[1].kill(), stores[2].kill()]);
  startStore(0);
  await forceRecovery();

  assert.equal(await registry.resolve("latest"), kept);
  assert.equal(await registry.resolve("lost"), null);
  assert.ok((await registry.findings()).includes("store-lost-commits"));
  assert.deepEqual(await blobFiles(), files);
  assert.ok((await registry.create("projects", { project_name: "lost" })) > lostId);
  assert.equal(await registry.push("latest"), await registry.resolve("latest"));
  await registry.post("system/store/accept-loss", {});
  assert.ok(!(await registry.findings()).includes("store-lost-commits"));
  await registry.stop();
});
