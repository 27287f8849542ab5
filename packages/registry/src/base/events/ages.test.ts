import { equal } from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { drainOutbox } from "../../access/api/testing/audit-entries.ts";
import { type MetaWorld, withMeta } from "../meta/testing/meta-world.ts";
import { oldSpans } from "./ages.ts";
import { createOutbox } from "./outbox.ts";

const hourMs = 3_600_000;
const yearMs = 8_760 * hourMs;

async function log({ env, calm: store }: MetaWorld, offsetMs = 0, count = 1): Promise<void> {
  await store.transact(async (transaction) => {
    const outbox = createOutbox(transaction, {
      actor: "ann",
      occurredMs: env.clock.now() + offsetMs,
    });
    for (let n = 0; n < count; n += 1) outbox.add({ type: "user.logged-in", user: "ann" });
  });
  await drainOutbox({ env, store });
}

/** The log starts with the creation of `library`. */
async function countOld({ env, calm }: MetaWorld): Promise<number> {
  const age = { after: 0, keptMs: hourMs, lastRead: Number.POSITIVE_INFINITY };
  let count = 0;
  for await (const { after, last } of oldSpans(env, calm, age, new AbortController().signal))
    count += last - after;
  return count;
}

for (const byMs of [8 * hourMs, -8 * hourMs, yearMs, -yearMs, -1_700_000_000_000]) {
  const wrong = `wrong by ${Math.round(byMs / hourMs)} hours`;
  for (const isAtStart of [false, true]) {
    test(`a clock that ${isAtStart ? "starts" : "goes"} ${wrong} makes no event old`, () =>
      withMeta({}, async (meta) => {
        const time = trustedTime(meta.env.clock);
        for (const stepMs of [byMs, -byMs]) {
          const history = time.history();
          meta.world.main.jumpWallClock(stepMs);
          if (isAtStart) time.resume(history);
          await log(meta);
          equal(await countOld(meta), 0);
        }
        await meta.env.clock.sleep(2 * hourMs);
        equal(await countOld(meta), 3);
      }));
  }

  test(`events of another host that is ${wrong} age with their neighbours`, () =>
    withMeta({}, async (meta) => {
      const count = byMs === yearMs ? 1_100 : 1;
      await log(meta, byMs, count);
      await log(meta);
      equal(await countOld(meta), 0);
      await meta.env.clock.sleep(2 * hourMs);
      equal(await countOld(meta), count + 2);
    }));
}
