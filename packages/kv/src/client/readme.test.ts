// Each example of the README is repeated here, where it is type-checked and run against a cluster.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, type KvClient, openClient, TransactionError } from "./index.ts";
import { withGrpcCluster } from "./testing/grpc-cluster.ts";
import { withSimulatedCluster } from "./testing/simulated-cluster.ts";

const printed: string[] = [];
const console = { log: (...words: unknown[]) => void printed.push(words.join(" ")) };

async function connects(): Promise<KvClient> {
  const env = createNodeEnv({ service: "shop", log: { level: "info", format: "json" } });
  const transport = createGrpcTransport();
  const client = await openClient(env, { transport }, { endpoints: ["127.0.0.1:2379"] });
  return client;
}

async function usesRawKeys(client: KvClient): Promise<void> {
  await client.raw.put("shop/1", "tea");
  const value = await client.raw.get("shop/1"); // a Buffer, or null if the key does not exist

  for await (const entry of client.raw.scan({ prefix: "shop/" })) {
    console.log(String(entry.key), String(entry.value));
  }

  const swap = { expected: "tea", value: "coffee" };
  const outcome = await client.raw.compareAndSwap("shop/1", swap);
  if (!outcome.swapped) console.log("write conflict:", String(outcome.found));
  assert.equal(String(value), "tea");
  assert.equal(outcome.swapped, true);
}

async function transacts(client: KvClient): Promise<void> {
  const store = client.store();
  const key = Buffer.from("stock/tea");
  const sold = await store.transact(async (transaction) => {
    const left = Number((await transaction.get(key)) ?? 0);
    if (left > 0) transaction.put(key, Buffer.from(String(left - 1)));
    return left > 0;
  });
  if (sold.type === "committed") console.log(sold.value ? "sold" : "sold out");
}

async function movesMoney(client: KvClient): Promise<void> {
  const transaction = await client.begin({ pessimistic: true });
  try {
    const balance = Number(await transaction.getForUpdate("account/1"));
    transaction.put("account/1", String(balance - 10));
    await transaction.commit();
  } catch (error) {
    await transaction.rollback();
    if (error instanceof TransactionError && error.code === "deadlock") console.log("begin again");
    else throw error;
  }
}

async function readsStale(client: KvClient): Promise<void> {
  const snapshot = await client.staleSnapshot({ maxStalenessMs: 10_000 });
  const [first, second] = await snapshot.getMany(["account/1", "account/2"]);
  assert.deepEqual([String(first), second], ["40", null]);
}

async function secures() {
  const tls = { authorities: await readFile("ca.pem") };
  const secured = createGrpcTransport({ tls });
  return secured;
}

test("every example of the README is one of these", () => {
  const lines = (text: string) => text.split("\n").map((line) => line.trim());
  const here = lines(
    readFileSync(new URL("../../src/client/readme.test.ts", import.meta.url), "utf8"),
  ).join("\n");
  const readme = readFileSync(new URL("../../src/client/README.md", import.meta.url), "utf8");
  const examples = [...readme.matchAll(/```ts\n(.*?)```/gs)].map(([, code = ""]) => code);
  const functions = [connects, usesRawKeys, transacts, movesMoney, readsStale, secures];
  assert.equal(examples.length, functions.length);
  for (const example of examples) {
    const code = lines(example).filter((line) => !line.startsWith("import "));
    assert.ok(here.includes(code.join("\n").trim()), example);
  }
});

test("the examples work over sockets and in a keyspace", async () => {
  await withGrpcCluster(({ client }) => usesRawKeys(client));
  assert.deepEqual(printed.splice(0), ["shop/1 tea"]);
  await withSimulatedCluster({ keyspace: "DEFAULT" }, async ({ client }) => {
    await usesRawKeys(client);
    for (const [key, value] of Object.entries({ "stock/tea": "1", "account/1": "50" })) {
      const transaction = await client.begin();
      transaction.put(key, value);
      await transaction.commit();
    }
    await transacts(client);
    await transacts(client);
    await movesMoney(client);
    assert.equal(String(await (await client.begin()).get("account/1")), "40");
    await readsStale(client);
  });
  assert.deepEqual(printed.splice(0), ["shop/1 tea", "sold", "sold out"]);
});
