import { equal, notEqual, rejects } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { newLock } from "../../core/index.ts";
import { slotOf } from "./key-slots.ts";
import { ReadTimes } from "./read-times.ts";

const aheadMax = 1_000n;
const far = 1_000_000n;

/** Restarts at PD's time 100, with these reads before the request and during it. */
async function maxTsAfter(before: bigint[], during: bigint[]): Promise<bigint> {
  const times = new ReadTimes();
  for (const readTs of before) times.raise(readTs);
  const restarted = times.restart(async () => 100n, aheadMax);
  for (const readTs of during) times.raise(readTs);
  await restarted;
  return times.maxTs;
}

test("a read far in the future is forgotten, but not the reads that PD's answer may precede", async () => {
  equal(await maxTsAfter([50n, far], []), 100n);
  equal(await maxTsAfter([far], [120n, 110n]), 120n);
  equal(await maxTsAfter([far], [far - 1n]), far - 1n);
});

test("max_ts is not lowered while it is near PD's time", async () => {
  equal(await maxTsAfter([500n], [120n]), 500n);
});

const [one, other] = [Buffer.from("one"), Buffer.from("other")];
const lock = newLock({ type: "put", primary: one, startTs: 10n, ttlMs: 0n });
const unfinished = new Promise<void>(() => undefined);

test("a get raises max_ts, and does not visit the writes of other keys", async () => {
  const times = new ReadTimes();
  let visits = 0;
  const watched = {
    lock,
    get key() {
      visits += 1;
      return other;
    },
  };
  times.announce([watched], unfinished);
  times.announce([{ key: one, lock }], Promise.resolve());
  await Promise.resolve();
  visits = 0;
  equal(times.beginKeys(20n, [one]), null);
  equal(times.maxTs, 20n);
  equal(visits, 0);
  notEqual(times.beginKeys(20n, [one, other]), null);
  equal(times.beginKeys(5n, [other]), null);
});

test("a get waits only for its own key, even if another shares its slot", async () => {
  let twin = other;
  for (let count = 0; slotOf(twin) !== slotOf(one); count++) twin = Buffer.from(`${count}`);
  const times = new ReadTimes();
  times.announce([{ key: one, lock }], unfinished);
  times.announce([{ key: twin, lock }], Promise.resolve());
  await times.beginKeys(20n, [twin]);
  equal(times.beginKeys(20n, [twin]), null);
  notEqual(times.beginKeys(20n, [one]), null);
});

test("a key cannot be read after a write whose outcome is unknown", async () => {
  const times = new ReadTimes();
  times.announce([{ key: one, lock }], Promise.reject(new IoError("io", "the disk failed")));
  times.announce([{ key: other, lock }], Promise.reject(new IoError("not-leader", "deposed")));
  await Promise.resolve();
  equal(times.beginKeys(20n, [other]), null);
  await rejects(async () => times.beginKeys(20n, [one]), { code: "busy" });
});
