// Writes keys to the cluster, and reads them back.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import type { Site } from "./site.ts";

type Store = ReturnType<Awaited<ReturnType<typeof openClient>>["store"]>;

const env = createNodeEnv({ service: "endurance", log: { level: "error", format: "json" } });

/** Connects a new client, which leaves afterwards. */
export async function withStore(site: Site, use: (store: Store) => Promise<void>): Promise<void> {
  const transport = createGrpcTransport();
  const client = await openClient(env, { transport }, { endpoints: [site.pdAddress] });
  try {
    await use(client.store());
  } finally {
    await client.close();
  }
}

/** Throws an AssertionError if the first key then has another value. */
export async function writeAndRead(
  store: Store,
  names: string[],
  valueBytes: number,
): Promise<void> {
  const keyOf = (name = "") => Buffer.from(`endurance/${name}`);
  const value = randomBytes(valueBytes);
  const written = await store.transact(async (transaction) => {
    for (const name of names) transaction.put(keyOf(name), value);
  });
  if (written.type !== "committed") throw new Error(`a transaction was ${written.type}`);
  await store.transact(async (transaction) => {
    const found = await transaction.get(keyOf(names[0]));
    assert.ok(found && value.equals(found), "a store returned the wrong value");
  });
}
