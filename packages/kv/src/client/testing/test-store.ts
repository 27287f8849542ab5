// The transactional store for other packages' tests. SAMPAN_TEST_STORE selects `embedded`,
// `cluster` for a single node and its client on the given engine, or `postgres`.

import { type Env, IoError } from "@sampan/env";
import { openEmbeddedStore } from "../../embedded/embedded.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { LongSnapshots, Store } from "../../txn/txn.ts";
import { openClient } from "../client.ts";
import { createHandlerTransport } from "./handler-transport.ts";
import { openNode } from "./node.ts";

const pdAddress = "pd.test:2379";
const storeAddress = "store.test:20160";

/** Opens a store. Its data persists if another store is opened on the same engine. */
export async function openTestStore(env: Env, parts: { readonly engine: Engine }): Promise<Store> {
  const chosen = process.env["SAMPAN_TEST_STORE"] ?? "embedded";
  if (chosen === "embedded") return openEmbeddedStore(env, parts, {});
  if (chosen === "cluster") return openClusterStore(env, parts);
  if (chosen === "postgres") {
    // Virtual time cannot wait for a real server. Only the real `Env` has `flush`.
    if (!("flush" in env)) return openEmbeddedStore(env, parts, {});
    const { openTestSchema } = await import("../../postgres/testing/test-schema.ts");
    return openTestSchema(env, await schemaOf(env, parts.engine));
  }
  throw new IoError("refused", `SAMPAN_TEST_STORE is embedded, cluster or postgres, not ${chosen}`);
}

/** The engine keeps the name, so that a store on the reopened engine finds the same data. */
async function schemaOf(env: Env, engine: Engine): Promise<string> {
  const key = Buffer.from("postgres-schema");
  const known = await engine.get("raft", key, null);
  if (known !== null) return known.toString();
  const schema = `test-${env.random.uuid()}`;
  const batch = createWriteBatch();
  batch.put("raft", key, Buffer.from(schema));
  await engine.write(batch, { sync: true });
  return schema;
}

async function openClusterStore(
  env: Env,
  parts: { readonly engine: Engine },
): Promise<Store & LongSnapshots> {
  const node = await openNode(env, parts, { apiVersion: "v1" });
  await node.listenAt(pdAddress, storeAddress);
  const transport = createHandlerTransport((address) => {
    return address === pdAddress ? node.pd : address === storeAddress ? node.store : null;
  });
  const client = await openClient(env, { transport }, { endpoints: [pdAddress] });
  const store = client.store();
  return {
    transact: (fn) => store.transact(fn),
    snapshot: (at) => store.snapshot(at),
    longSnapshot: () => store.longSnapshot(),
    outlive: () => store.outlive(),
    close: async () => {
      await store.close();
      await client.close();
      await node.close();
    },
  };
}
