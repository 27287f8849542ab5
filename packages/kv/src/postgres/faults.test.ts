// The store under lost messages, restarts and a database that refuses writes.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { IoError } from "@sampan/env";
import { commit, committed, contents, get, key, write } from "../txn/conformance/text.ts";
import { graceMs } from "../txn/hang-detector.ts";
import { type Store, StoreError } from "../txn/txn.ts";
import { startRelay } from "./testing/relay.ts";
import { createTestEnv, openForTest, sharedServer, skip } from "./testing/stores.ts";

const newSchema = sharedServer({ settings: { synchronous_commit: "off" } });
const timeoutMs = 60_001;

async function behindRelay(t: TestContext) {
  const { server, url } = await newSchema();
  const relay = await startRelay(server.port);
  t.after(() => relay.close());
  const env = createTestEnv();
  const { timer, sleep: wait } = env.clock;
  // A busy machine must not look like a server that hangs.
  env.clock.sleep = (ms, signal) => wait(ms === graceMs ? timeoutMs : ms, signal);
  let fireTimeout = (): void => undefined;
  env.clock.timer = (ms, fire) => {
    if (ms === timeoutMs) fireTimeout = fire;
    return timer(ms, fire);
  };
  const relayed = url.replace(`:${server.port}`, `:${relay.port}`);
  const store = await openForTest(t, { url: relayed, timeoutMs }, env);
  return { relay, store, direct: await openForTest(t, { url }), timeOut: () => fireTimeout() };
}

for (const loses of ["request", "end of request", "reply", "end of reply"] as const) {
  test(`a commit whose ${loses} is lost is undetermined, and is not repeated`, {
    skip,
  }, async (t) => {
    const { relay, store } = await behindRelay(t);
    void relay.inject({ text: ".commit(", loses });
    const outcome = await store.transact(async (transaction) => write(transaction, "a=1 b=1"));
    assert.deepEqual(outcome, { type: "undetermined" });
    assert.equal(await contents(store), loses.includes("reply") ? "a=1 b=1" : "");
    await commit(store, "a=2");
  });

  test(`a read whose ${loses} is lost is repeated`, { skip }, async (t) => {
    const { relay, store } = await behindRelay(t);
    await commit(store, "a=1");
    void relay.inject({ text: ".scan(", loses });
    assert.equal(await contents(store), "a=1");
  });

  test(`a silently lost ${loses} times out and blocks no other transaction`, {
    skip,
  }, async (t) => {
    const { relay, store, direct, timeOut } = await behindRelay(t);
    const struck = relay.inject({ text: ".commit(", loses, isSilent: true });
    const outcome = store.transact(async (transaction) => write(transaction, "a=1"));
    await struck;
    await commit(direct, "a=2");
    timeOut();
    assert.deepEqual(await outcome, { type: "undetermined" });
    assert.equal(await contents(store), "a=2");
  });
}

test("a server that never answers a new connection is unavailable", { skip }, async (t) => {
  const relay = await startRelay((await newSchema()).server.port);
  t.after(() => relay.close());
  void relay.inject({ text: "", loses: "request", isSilent: true });
  const url = `postgres://postgres@127.0.0.1:${relay.port}`;
  await assert.rejects(openForTest(t, { url, timeoutMs: 50 }), {
    code: "unavailable",
    message: /no reply within 50 ms/,
  });
});

test("a commit that could not be sent is unavailable, and the store recovers", {
  skip,
}, async (t) => {
  const { server, url } = await newSchema();
  const store = await openForTest(t, { url });
  const failing = store.transact(async (transaction) => {
    write(transaction, "a=1");
    await server.stop();
    while (store.stats().connectionsOpen > 0) await sleep(1);
  });
  await assert.rejects(failing, { name: "IoError", code: "unavailable" });
  await server.restart();
  await commit(store, "b=1");
  assert.equal(await contents(store), "b=1");
});

test("a crash loses no commit and repeats no timestamp, whatever the clock", {
  skip,
}, async (t) => {
  const { server, url, shiftClock } = await newSchema();
  const store = await openForTest(t, { url });
  const begin = async () => committed(await store.transact(async (each) => each.startTs)).value;
  await begin();
  await shiftClock(-3_600_000);
  await commit(store, "a=1");
  await begin();
  const before = await begin();
  await server.kill();
  await server.restart();
  assert.ok((await begin()) > before);
  assert.equal(await contents(store), "a=1");
});

test("a read-only database serves reads and explains why it refuses writes", {
  skip,
}, async (t) => {
  const { url, shiftClock } = await newSchema();
  await commit(await openForTest(t, { url }), "a=1");
  await shiftClock(60_000);
  const variables = { PGOPTIONS: "-c default_transaction_read_only=on" };
  const store = await openForTest(t, { url, variables });
  assert.equal(await contents(store), "a=1");
  await assert.rejects(commit(store, "a=2"), { code: "unavailable", message: /the primary/ });
});

test("a full disk is reported as such, and the commit writes nothing", { skip }, async (t) => {
  const { server, url, name } = await newSchema();
  const store = await openForTest(t, { url });
  await server.query(`CREATE FUNCTION ${name}.fail() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN RAISE disk_full; END $$;
    CREATE TRIGGER fail AFTER INSERT ON ${name}.latest EXECUTE FUNCTION ${name}.fail()`);
  await assert.rejects(commit(store, "a=1"), { code: "disk-full", message: /free space/ });
  assert.equal(await contents(store), "");
});

test("two stores keep a bank's total and every acknowledged transfer through restarts", {
  skip,
}, async (t) => {
  const { server, url } = await newSchema();
  const stores = [await openForTest(t, { url }), await openForTest(t, { url })] as const;
  const accounts = ["a", "b", "c", "d", "e"];
  await commit(stores[0], accounts.map((account) => `${account}=100`).join(" "));
  const acknowledged: string[] = [];
  const starts: bigint[] = [];
  let isOver = false;

  async function transfer(store: Store, step: number, receipt: string): Promise<void> {
    const from = accounts[step % 5] ?? "";
    const to = accounts[(step + 1 + (step % 3)) % 5] ?? "";
    const outcome = await store.transact(async (transaction) => {
      if (step % 4 === 0) await transaction.lock([key(from), key(to)], { hot: true });
      starts.push(transaction.startTs);
      const balances = await Promise.all([get(transaction, from), get(transaction, to)]);
      write(transaction, `${from}=${Number(balances[0]) - 7} ${to}=${Number(balances[1]) + 7}`);
      write(transaction, `${receipt}=1`);
    });
    if (outcome.type === "committed") acknowledged.push(receipt);
  }

  async function audit(store: Store): Promise<void> {
    const snapshot = await store.snapshot();
    let total = 0;
    for (const account of accounts) total += Number(await get(snapshot, account));
    snapshot.release();
    assert.equal(total, 500);
  }

  async function work(store: Store, worker: number): Promise<void> {
    for (let step = worker; !isOver; step++) {
      try {
        await transfer(store, step, `receipt/${worker}/${step}`);
        await audit(store);
      } catch (error) {
        if (!(error instanceof IoError || error instanceof StoreError)) throw error;
        await sleep(10);
      }
    }
  }

  const working = Promise.all(
    stores.flatMap((store, at) => [0, 2, 4].map((n) => work(store, n + at))),
  );
  try {
    for (const end of [server.kill, server.stop, server.kill, null]) {
      const wanted = acknowledged.length + 50;
      while (acknowledged.length < wanted) await Promise.race([sleep(5), working]);
      if (end === null) break;
      await end();
      await server.restart();
    }
  } finally {
    isOver = true;
  }
  await working;
  await audit(stores[1]);
  const snapshot = await stores[0].snapshot();
  assert.ok(!(await snapshot.getMany(acknowledged.map(key))).includes(null));
  assert.equal(new Set(starts).size, starts.length);
});
