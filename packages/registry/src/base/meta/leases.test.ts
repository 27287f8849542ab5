// Tests the two rules of leases, the renewals, and the bytes that release 0.5.0 must read.

import assert from "node:assert/strict";
import test from "node:test";
import { forwardingLease, forwardingLeases } from "../../operation/audit/forwarding.store.ts";
import { recomputeLease, recomputeLeases } from "../../security/scanning/upgrade/lease.store.ts";
import { sequencerLease } from "../events/sequencer-lease.ts";
import { LeaseWatch, whileHolding, whileRenewing } from "./leases.ts";
import { withMeta } from "./testing/meta-world.ts";

const never = new AbortController().signal;
const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("latin1");

test("a watched lease lapses when it has not changed for the takeover time", () =>
  withMeta({}, async ({ env: { clock } }) => {
    const watch = new LeaseWatch(clock, "self", 20_000);
    const lease = { owner: "other", run: 1, beat: 7 };
    assert.ok(watch.mayTake({ owner: null }) && watch.mayTake({ owner: "self" }));
    for (const change of [{}, { beat: 8 }, { run: 2 }, { owner: "third" }]) {
      Object.assign(lease, change);
      assert.equal(watch.mayTake(lease), false);
      await clock.sleep(19_000);
      assert.equal(watch.mayTake(lease), false);
      await clock.sleep(1_000);
      assert.equal(watch.mayTake(lease), true);
    }
  }));

test("each lease has its own time, which begins again once it was forgotten", () =>
  withMeta({}, async ({ env: { clock } }) => {
    const watch = new LeaseWatch(clock, "self", 20_000);
    const look = (ids: number[]) => ids.map((id) => watch.mayTake({ owner: "other" }, id));
    look([1, 2]);
    await clock.sleep(20_000);
    watch.keepOnly([1]);
    assert.deepEqual(look([1, 2, 3]), [true, false, false]);
  }));

for (const [name, lease] of Object.entries({ forwardingLease, recomputeLease })) {
  test(`${name} passes on when it expires, is released or is from a wrong clock`, () =>
    withMeta({}, async ({ env, calm }) => {
      const { leaseMs } = lease;
      const startMs = env.clock.now();
      const take = async (token: string, ms: number) => {
        const taken = await calm.transact((at) => lease.take(at, token, startMs + ms));
        return taken.type === "committed" && taken.value;
      };
      const release = (token: string) => calm.transact((at) => lease.release(at, token));
      assert.deepEqual([await take("a", 0), await take("a", 1)], [true, true]);
      assert.deepEqual([await take("b", leaseMs), await take("b", leaseMs + 1)], [false, true]);
      await release("a");
      assert.equal(await take("a", leaseMs + 1), false);
      await release("b");
      assert.equal(await take("a", leaseMs + 1), true);
      assert.equal(await take("b", -86_400_000), true);
    }));
}

test("the leases are stored as in release 0.5.0", () =>
  withMeta({}, async ({ calm, read }) => {
    const keys = [forwardingLeases.key(null), recomputeLeases.key(null)];
    const stored = async () => (await read((reader) => reader.getMany(keys))).map(textOf);
    const leases = [forwardingLease, recomputeLease];
    for (const lease of leases) await calm.transact((at) => lease.take(at, "a", 1_000));
    assert.deepEqual(await stored(), [
      '{"v":1,"owner":"a","untilMs":31000}',
      '{"v":1,"token":"a","untilMs":31000}',
    ]);
    for (const lease of leases) await calm.transact((at) => lease.release(at, "a"));
    assert.deepEqual(await stored(), ['{"v":1,"owner":"a","untilMs":0}', null]);
    assert.equal(textOf(sequencerLease.key(null)), "SL");
    assert.equal(textOf(sequencerLease.encode({ owner: "a" })), '{"v":1,"owner":"a"}');
  }));

test("a holder renews its lease for as long as it works, and then releases it", () =>
  withMeta({}, async ({ env, calm: store }) => {
    const hold = (ms: number) =>
      whileHolding(env, { store, lease: recomputeLease }, never, async (held) => {
        await env.clock.sleep(ms, held);
        return "done";
      });
    const first = hold(5 * recomputeLease.leaseMs);
    await env.clock.sleep(4 * recomputeLease.leaseMs);
    assert.deepEqual([await hold(1), await first, await hold(1)], [null, "done", "done"]);
  }));

test("the work is aborted when a renewal is refused or fails", () =>
  withMeta({}, async ({ env: { clock } }) => {
    const work = (renew: () => Promise<boolean>) =>
      whileRenewing(clock, { everyMs: 1_000, renew }, never, (held) =>
        clock.sleep(60_000, held).catch(() => "aborted"),
      );
    assert.equal(await work(async () => false), "aborted");
    await assert.rejects(
      work(() => Promise.reject(new Error("no store"))),
      /no store/,
    );
  }));
