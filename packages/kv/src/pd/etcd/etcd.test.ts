// Durability, limits and expiry of the etcd API. `npm run clients -- kv-etcd` compares its answers
// with those of etcd.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createHandlerTransport } from "../../client/testing/handler-transport.ts";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { withWrites } from "../../engine/with-writes.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  KV,
  Lease,
  type RequestOp,
  TxnRequest,
  Watch,
  type WatchRequest,
} from "../../proto/etcdserverpb.ts";
import { ErrorType, MetaStorage } from "../../proto/meta-storagepb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import { routes } from "../../rpc/routes.ts";
import { damage, fuzz, pick } from "../../store/testing/fuzz.ts";
import { ClusterTime } from "../../timestamps/cluster-time.ts";
import { openSafePoints } from "../gc/safe-points.ts";
import { standaloneMembers } from "../pd-members.ts";
import { clockHistoryKey, etcdPrefix, readRecords } from "../records.ts";
import { openEtcd } from "./etcd.ts";
import { type EtcdLimits, etcdLimitsDefault } from "./store.ts";

const bytes = (value: string): Buffer => Buffer.from(value);
const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();
const everything = { key: bytes("\0"), rangeEnd: bytes("\0") };
const safePointKey = bytes("/tidb/store/gcworker/saved_safe_point");

async function* send<Item>(...items: Item[]): AsyncGenerator<Item> {
  yield* items;
}

/** Takes one reply, and leaves the stream open. */
async function next<Item>(replies: AsyncIterable<Item>): Promise<Item> {
  const step = await replies[Symbol.asyncIterator]().next();
  assert.ok(step.done !== true);
  return step.value;
}

class Fixture {
  readonly world = createSimulatedWorld(1);
  engine = createMemoryEngine(this.world.env, { delayMsMax: 3 });
  /** If true, writes reach the disk but are reported as failed. */
  losesAcks = false;
  #over = new AbortController();

  /** Loses power, if the API was open, and opens it. */
  async open(limits: Partial<EtcdLimits> = {}) {
    const { env } = this.world;
    this.stop();
    this.#over = new AbortController();
    this.engine = this.engine.crash(env.random);
    const engine: Engine = withWrites(this.engine, async (batch, options) => {
      await this.engine.write(batch, options);
      if (this.losesAcks) throw new IoError("io", "the disk failed");
    });
    const safePoints = await openSafePoints(
      engine,
      await ClusterTime.open(env.clock, engine, clockHistoryKey),
    );
    const deps = { engine, safePoints, clusterId: 7n, members: standaloneMembers([]) };
    const etcd = await openEtcd(env, deps, { ...etcdLimitsDefault, ...limits });
    void etcd.run(this.#over.signal);
    const { handlers, keys } = etcd;
    const served = [
      ...routes(KV, handlers.KV),
      ...routes(Lease, handlers.Lease),
      ...routes(Watch, handlers.Watch),
      ...routes(MetaStorage, handlers.MetaStorage),
    ];
    const connection = createHandlerTransport(() => served).connect("pd");
    const kv = connection.client(KV);
    return {
      kv,
      keys,
      served,
      safePoints,
      lease: connection.client(Lease),
      meta: connection.client(MetaStorage),
      watch: (...requests: Draft<WatchRequest>[]) =>
        connection.client(Watch).Watch(send(...requests)),
      put: (key: string, value: string, lease = 0n) =>
        kv.Put({ key: bytes(key), value: bytes(value), lease }),
      async read(revision = 0n): Promise<string> {
        const { kvs } = await kv.Range({ ...everything, revision });
        return kvs.map((each) => `${text(each.key)}=${text(each.value)}`).join(" ");
      },
    };
  }

  sleep(ms: number): Promise<void> {
    return this.world.env.clock.sleep(ms);
  }

  stop(): void {
    this.#over.abort();
  }
}

function withEtcd(body: (fixture: Fixture) => Promise<void>): Promise<void> {
  const fixture = new Fixture();
  return fixture.world.drive(body(fixture).finally(() => fixture.stop()));
}

test("keys, history, the compacted revision and leases survive a loss of power", () =>
  withEtcd(async (fixture) => {
    const before = await fixture.open();
    await before.lease.LeaseGrant({ id: -5n, ttl: 60n });
    await before.put("a", "1", -5n);
    await before.put("a", "2");
    await before.put("b", "3", -5n);
    await before.put("c", "4");
    await before.kv.DeleteRange({ key: bytes("c") });
    await before.kv.Compact({ revision: 4n });
    const after = await fixture.open();
    assert.deepEqual([await after.read(), await after.read(5n)], ["a=2 b=3", "a=2 b=3 c=4"]);
    await assert.rejects(after.read(3n), /required revision has been compacted/);
    assert.equal((await after.lease.LeaseRevoke({ id: -5n })).header?.revision, 7n);
    assert.equal(await after.read(), "a=2");
    await after.kv.Compact({ revision: 7n });
    assert.equal((await (await fixture.open()).put("d", "5")).header?.revision, 8n);
  }));

test("a lease expires after its TTL, counted from its last renewal", () =>
  withEtcd(async (fixture) => {
    const { lease, put, read } = await fixture.open();
    const { id } = await lease.LeaseGrant({ ttl: 10n });
    const renew = () => next(lease.LeaseKeepAlive(send({ id })));
    await put("a", "1", id);
    await fixture.sleep(9_000);
    assert.equal((await renew()).ttl, 10n);
    await fixture.sleep(9_900);
    assert.equal(await read(), "a=1");
    await fixture.sleep(101);
    assert.equal((await renew()).ttl, 0n);
    assert.equal(await read(), "");
    await put("b", "2", (await lease.LeaseGrant({ ttl: 5n })).id);
    await fixture.sleep(6_000);
    assert.equal(await read(), "");
  }));

test("a write whose outcome is unknown never shares its revision with the next one", () =>
  withEtcd(async (fixture) => {
    const { put, read } = await fixture.open();
    fixture.losesAcks = true;
    await assert.rejects(put("a", "1"), IoError);
    assert.equal(await read(), "");
    fixture.losesAcks = false;
    assert.equal((await put("b", "2")).header?.revision, 3n);
    assert.equal(await (await fixture.open()).read(2n), "a=1");
  }));

test("history is compacted at its limit, which cancels only the watch that fell behind", () =>
  withEtcd(async (fixture) => {
    const { put, read, watch } = await fixture.open({ historyBytesMax: 10_000 });
    const create = { type: "create", value: everything } as const;
    const [slow, fast] = [watch(create), watch(create)];
    for (const replies of [slow, fast]) assert.equal((await next(replies)).created, true);
    for (let round = 0; round < 100; round++) {
      await put("a", `${round}`);
      assert.equal(text((await next(fast)).events[0]?.kv?.value), `${round}`);
    }
    assert.ok((await readRecords(fixture.engine, etcdPrefix)).length < 25);
    const { canceled, compactRevision, events } = await next(slow);
    assert.deepEqual([canceled, events], [true, []]);
    assert.equal(await read(compactRevision), `a=${compactRevision - 2n}`);
  }));

test("a compacted watch keeps its ID until the client cancels it", () =>
  withEtcd(async (fixture) => {
    const { kv, put, watch } = await fixture.open();
    for (const value of ["1", "2"]) await put("a", value);
    await kv.Compact({ revision: 3n });
    const create = (watchId = 0n, startRevision = 0n) =>
      ({ type: "create", value: { ...everything, watchId, startRevision } }) as const;
    const cancel = { type: "cancel", value: { watchId: 1n } } as const;
    const replies = watch(create(1n, 2n), create(), create(), create(1n), cancel, create(1n));
    for (const expected of ["+1", "-1", "+0", "+2", "refused", "-1", "+1"]) {
      const { cancelReason, created, watchId } = await next(replies);
      assert.equal(cancelReason === "" ? `${created ? "+" : "-"}${watchId}` : "refused", expected);
    }
  }));

test("a watch that catches up gets large revisions in several replies, none of them split", () =>
  withEtcd(async (fixture) => {
    const { kv, watch } = await fixture.open();
    const value = Buffer.alloc(400_000);
    const success = ["a", "b"].map((key) => ({
      type: "put" as const,
      value: { key: bytes(key), value },
    }));
    for (let round = 0; round < 3; round++) await kv.Txn({ success });
    const create = { type: "create", value: { ...everything, startRevision: 2n } } as const;
    const seen: string[] = [];
    for await (const { events, header, watchId } of watch(create, {
      type: "progress",
      value: {},
    })) {
      seen.push(`${events.map((event) => event.kv?.modRevision)}@${header?.revision}`);
      if (watchId === -1n) break;
    }
    assert.deepEqual(seen, ["@4", "2,2,3,3@3", "4,4@4", "@4"]);
  }));

test("a quiet watch gets the progress notification that it asked for", () =>
  withEtcd(async (fixture) => {
    const { put, watch } = await fixture.open();
    const replies = watch({ type: "create", value: { key: bytes("a"), progressNotify: true } });
    await next(replies);
    await put("b", "1");
    const { events, header, watchId } = await next(replies);
    assert.deepEqual([events, header?.revision, watchId], [[], 2n, 0n]);
    fixture.stop();
    await assert.rejects(next(replies), /server stopped/);
  }));

test("a full store refuses growth, and accepts writes that do not grow it", () =>
  withEtcd(async (fixture) => {
    const { kv, put, read } = await fixture.open({ liveBytesMax: 1_200 });
    await put("a", "1");
    await put("b", "1");
    await assert.rejects(put("c", "1"), { status: "resource-exhausted" });
    await put("b", "2");
    await kv.DeleteRange({ key: bytes("a") });
    await put("c", "1");
    await assert.rejects(put("c", "x".repeat(1_600_000)), /request is too large/);
    assert.equal(await read(), "b=2 c=1");
  }));

test("deeply nested transactions get an error", () =>
  withEtcd(async (fixture) => {
    const { kv } = await fixture.open();
    const nest = (depth: number) => {
      let op: Draft<RequestOp> = { type: "put", value: { key: bytes("a") } };
      for (let level = 1; level < depth; level++) op = { type: "txn", value: { success: [op] } };
      return { success: [op] };
    };
    assert.equal((await kv.Txn(nest(128))).succeeded, true);
    await assert.rejects(kv.Txn(nest(129)), /too many operations/);
    const decoded = TxnRequest.decode(TxnRequest.encode(nest(600)));
    assert.match(decoded.ok ? "" : decoded.error.text, /nested too deeply/);
  }));

test("the safe point's key follows the safe point, and cannot lower it", () =>
  withEtcd(async (fixture) => {
    const { kv, read, safePoints } = await fixture.open();
    await kv.Put({ key: safePointKey, value: bytes("60") });
    assert.equal(await read(), `${safePointKey}=60`);
    await safePoints.advanceTxn(70n);
    assert.equal(await read(), `${safePointKey}=70`);
    await kv.DeleteRange(everything);
    await kv.Put({ key: safePointKey, value: bytes("65") });
    assert.equal(await read(), `${safePointKey}=70`);
    const success = [{ type: "put", value: { key: safePointKey, value: bytes("1") } }] as const;
    await assert.rejects(kv.Txn({ success }), /cannot be put in a transaction/);
  }));

test("the safe point is written to its key only for a client that reads or watches it", () =>
  withEtcd(async (fixture) => {
    const { kv, safePoints, watch } = await fixture.open();
    const other = { key: bytes("other") };
    await next(watch({ type: "create", value: other }));
    for (const safePoint of [10n, 20n]) {
      await safePoints.advanceTxn(safePoint);
      await fixture.sleep(1_000);
      await kv.Txn({ compare: [other], success: [{ type: "range", value: other }] });
    }
    assert.deepEqual(await readRecords(fixture.engine, etcdPrefix), []);

    const read = { type: "range", value: { key: safePointKey } } as const;
    await kv.Txn({ success: [{ type: "txn", value: { success: [read] } }] });
    assert.equal((await kv.Range(other)).header?.revision, 2n);
    await safePoints.advanceTxn(30n);
    const { prevKv } = await kv.Put({ key: safePointKey, value: bytes("40"), prevKv: true });
    assert.equal(text(prevKv?.value), "30");

    const events = watch({ type: "create", value: { key: safePointKey } });
    await next(events);
    await safePoints.advanceTxn(50n);
    assert.equal(text((await next(events)).events[0]?.kv?.value), "50");
  }));

test("meta storage and PD's own writes share the keys of the etcd API", () =>
  withEtcd(async (fixture) => {
    const { keys, kv, meta, read } = await fixture.open();
    const prefix = { key: bytes("group/"), rangeEnd: bytes("group0") };
    await keys.put("group/é", bytes("1"));
    await meta.Put({ key: bytes("group/b"), value: bytes("2") });
    await keys.put("other", bytes("3"));
    assert.deepEqual(
      keys.list("group/").map(({ key }) => key),
      ["group/b", "group/é"],
    );
    const { count, header, more } = await meta.Get({ ...prefix, limit: 1n });
    assert.deepEqual([count, more, header?.clusterId, header?.revision], [2n, true, 7n, 4n]);
    assert.equal((await meta.Delete({ key: bytes("group/b") })).deleted, 1n);
    await keys.delete("other");
    assert.equal(await read(), "group/é=1");

    const watch = () => next(meta.Watch(send({ ...prefix, startRevision: 3n, prevKv: true })));
    const { events } = await watch();
    assert.deepEqual(
      events.map(({ prevKv, type }) => `${type}:${text(prevKv?.value)}`),
      ["0:", "1:2"],
    );
    await kv.Compact({ revision: 5n });
    const late = await watch();
    assert.deepEqual(
      [late.header?.error?.type, late.compactRevision],
      [ErrorType.dataCompacted, 5n],
    );
    assert.match(
      (await meta.Get({ ...prefix, revision: 2n })).header?.error?.message ?? "",
      /compacted/,
    );
  }));

test("damaged requests are served or refused, and what they stored survives a restart", () => {
  const put = { key: bytes("b"), value: bytes("1"), lease: 5n, prevKv: true };
  const range = { key: bytes("a"), rangeEnd: bytes("z"), limit: 9n, sortOrder: 1, sortTarget: 4 };
  const ops = [
    { type: "put", value: put },
    { type: "range", value: range },
    { type: "deleteRange", value: { key: bytes("a") } },
  ] as const;
  const compare = [{ key: bytes("a"), target: 1, createRevision: 0n }];
  /** By method. The other methods take the fields that they know from one shared request. */
  const requests: Readonly<Record<string, object>> = {
    Put: put,
    Txn: { compare, success: ops, failure: [{ type: "txn", value: { compare, success: ops } }] },
    Watch: { type: "create", value: { ...range, startRevision: 2n, prevKv: true, filters: [1] } },
  };
  return fuzz(10, (random) =>
    withEtcd(async (fixture) => {
      const { lease, put: write, read, served } = await fixture.open();
      await lease.LeaseGrant({ id: 5n, ttl: 60n });
      await write("a", "1");
      for (let count = 0; count < 50; count += 1) {
        const route = pick(random, served);
        const valid = requests[route.path.replace(/.*\//, "")] ?? {
          ...range,
          id: 5n,
          ttl: 60n,
          revision: 2n,
        };
        const request = route.request.decode(
          damage(random, route.request, route.request.encode(valid)),
        );
        if (!request.ok) continue;
        const stop = new AbortController();
        const timer = fixture.world.env.clock.timer(10, () => stop.abort());
        try {
          const replies = route.streams
            ? route.answer(send(request.value), stop)
            : [await route.answer(request.value, stop)];
          for await (const reply of replies) route.response.encode(reply);
        } catch (error) {
          if (!(error instanceof CallRefused)) throw error;
        }
        timer.cancel();
      }
      // Leases of a few seconds expire meanwhile.
      await fixture.sleep(3_250);
      const before = await read();
      assert.equal(await (await fixture.open()).read(), before);
    }),
  );
});
