// Runs the `Store` conformance suite on a real server whose defaults are unhelpful.

import { test } from "node:test";
import { storeConformance } from "../txn/conformance.ts";
import { transactionGoneMs } from "../txn/txn.ts";
import { openPostgresStore } from "./index.ts";
import { createTestEnv, sharedServer, skip } from "./testing/stores.ts";

const newSchema = sharedServer({
  settings: {
    default_transaction_isolation: "serializable",
    standard_conforming_strings: "off",
    bytea_output: "escape",
  },
});

if (skip) test("the PostgreSQL store passes the conformance suite", { skip });
else {
  storeConformance("PostgreSQL store", async (body) => {
    const env = createTestEnv();
    const { sleep } = env.clock;
    // This is the wait of `outlive`.
    env.clock.sleep = (ms, signal) => sleep(ms === transactionGoneMs ? 0 : ms, signal);
    const store = await openPostgresStore(env, { url: (await newSchema()).url });
    try {
      await body({ store, pass: async (ms) => env.skipMs(ms) });
    } finally {
      await store.close();
    }
  });
}
