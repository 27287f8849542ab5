// Several hosts, hosts that hang, and a password that changes while the store is open.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { commit, contents } from "../txn/conformance/text.ts";
import { ServerChangedError, type Store } from "../txn/txn.ts";
import { startRelay } from "./testing/relay.ts";
import { startPostgres } from "./testing/server.ts";
import { createTestEnv, openForTest, skip } from "./testing/stores.ts";

/** Reads until the result, or the error's message, matches. */
async function readUntil(store: Store, wanted: RegExp): Promise<void> {
  while (!wanted.test(await contents(store).catch(String))) await sleep(20);
}

test("a store follows the primary when it hangs and a standby is promoted", { skip }, async (t) => {
  const primary = await startPostgres();
  t.after(() => primary.close());
  const direct = `postgres://postgres@127.0.0.1:${primary.port}/postgres`;
  await commit(await openForTest(t, { url: direct }), "a=1");
  const standby = await startPostgres({ standbyOf: primary });
  t.after(() => standby.close());
  const relay = await startRelay(primary.port);
  t.after(() => relay.close());
  const url = `postgres://postgres@127.0.0.1:${standby.port},127.0.0.1:${relay.port}/postgres`;
  const timeoutMs = 60_001;
  const env = createTestEnv();
  const { timer } = env.clock;
  let timeOut = (): void => undefined;
  env.clock.timer = (ms, fire) => {
    if (ms === timeoutMs) timeOut = fire;
    return timer(ms, fire);
  };
  const store = await openForTest(t, { url: `${url}?sslmode=disable`, timeoutMs }, env);
  assert.equal(await contents(store), "a=1");

  const struck = relay.hang();
  const reading = contents(store);
  await struck;
  timeOut();
  await assert.rejects(reading, { code: "unavailable", message: /no reply within/ });
  await assert.rejects(contents(store), { code: "unavailable", message: /is not responding/ });
  await assert.rejects(commit(store, "a=0"), { code: "unavailable", message: /is not responding/ });

  await standby.query("SELECT pg_promote()");
  await readUntil(store, /^a=1$/);
  await commit(store, "a=2");
  // The old primary comes back without knowing that it was replaced.
  relay.redirect(primary.port);
  const snapshots = await Promise.all(Array.from({ length: 20 }, () => contents(store)));
  assert.deepEqual(new Set(snapshots), new Set(["a=2"]));

  await primary.stop();
  await standby.stop();
  await assert.rejects(openForTest(t, { url }), {
    code: "unavailable",
    message: new RegExp(`127.0.0.1:${standby.port}: .*; cannot connect to 127.0.0.1:${relay.port}`),
  });
});

test("a new password is used without reopening the store", { skip }, async (t) => {
  const server = await startPostgres({ password: "first" });
  t.after(() => server.close());
  let password = "first";
  const url = (await server.createDatabase()).replace(":first", "");
  const store = await openForTest(t, { url, readPassword: async () => password });
  await commit(store, "a=1");
  await server.query("ALTER ROLE postgres PASSWORD 'second'");
  await server.restart();
  await assert.rejects(contents(store), { code: "unavailable", message: /password/ });
  password = "second";
  assert.equal(await contents(store), "a=1");
});

test("a pinned store refuses another server, and a promotion is a new timeline", {
  skip,
}, async (t) => {
  const primary = await startPostgres();
  t.after(() => primary.close());
  const relay = await startRelay(primary.port);
  t.after(() => relay.close());
  const url = `postgres://postgres@127.0.0.1:${relay.port}/postgres?sslmode=disable`;
  const store = await openForTest(t, { url });
  const { identify, pin } = store.history ?? assert.fail();
  const first = await identify();
  pin?.(first.server);
  await commit(store, "a=1");
  const standby = await startPostgres({ standbyOf: primary });
  t.after(() => standby.close());

  await primary.restart();
  await assert.rejects(commit(store, "a=2"), ServerChangedError);
  assert.equal((await identify()).timeline, first.timeline);

  await primary.stop();
  await standby.query("SELECT pg_promote()");
  relay.redirect(standby.port);
  await assert.rejects(contents(store), ServerChangedError);
  const promoted = await identify();
  assert.notEqual(promoted.timeline, first.timeline);
  pin?.(promoted.server);
  assert.equal(await contents(store), "a=1");
});

test("a failed query for the timeline is no answer, but a refusal is", { skip }, async (t) => {
  const server = await startPostgres({ settings: { search_path: "public, pg_catalog" } });
  t.after(() => server.close());
  const url = await server.createDatabase();
  const open = async () => (await openForTest(t, { url })).history ?? assert.fail();
  const known = await (await open()).identify();
  const hidden = known.timeline?.replace(/1$/, known.server);
  for (const [state, during, after] of [
    ["57014", null, known.timeline],
    ["53200", null, known.timeline],
    ["08006", null, known.timeline],
    ["XX000", hidden, known.timeline],
    ["42501", hidden, hidden],
    ["0A000", hidden, hidden],
  ]) {
    const { identify } = await open();
    const body = `BEGIN RAISE SQLSTATE '${state}'; END`;
    const name = "FUNCTION public.pg_current_wal_lsn()";
    await server.query(`CREATE ${name} RETURNS pg_lsn LANGUAGE plpgsql AS $$ ${body} $$`, url);
    assert.equal((await identify()).timeline, during, `during ${state}`);
    if (during === null) await assert.rejects(open(), { code: "unavailable" });
    await server.query(`DROP ${name}`, url);
    assert.equal((await identify()).timeline, after, `after ${state}`);
  }
});
