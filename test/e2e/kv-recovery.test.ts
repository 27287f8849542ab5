// The steps of docs/guides/kv-recovery.md, with real processes: PD loses its data, and then two of
// three stores are lost.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import { type Child, expectRefusal, launch, run } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";

const sampan = join(root, "packages/cli/bin/sampan.cjs");
const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });
const polling = { pollMs: 500, retryErrors: true };

interface StoresPage {
  readonly stores: readonly { store: { id: number; address: string; state_name: string } }[];
}

test("sampan kv recover rebuilds PD, and then serves the keys of one of three stores", async (t) => {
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
  const hasVoters = async () => (await page("regions")).match(/"Voter"/g)?.length === 3;
  await waitFor("three voters", hasVoters, polling);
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
  const silent = async () => {
    const { stores: all } = JSON.parse(await page("stores")) as StoresPage;
    const lost = all.map(({ store }) => store).filter((store) => store.address !== addresses[0]);
    return lost.every(({ state_name }) => state_name !== "Up") && lost.map(({ id }) => id).join();
  };
  const lost = await waitFor("silent stores", silent, polling);
  const report = await run(process.execPath, [...recover, "--lost", lost, "--yes"]);
  assert.match(report, /\(first key\) +\(end\) +writes that store \d+ lacks/);
  assert.equal(await get(), "second");
  await put("third");

  const returned = startStore(1);
  assert.equal((await returned.ended).code, 1);
  assert.match(returned.output(), /was declared lost by sampan kv recover/);
});
