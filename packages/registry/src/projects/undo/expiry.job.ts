// The loop that removes expired entries and projects from the recycle bin.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { loop } from "../../base/index.ts";
import { expireTrash } from "./expiry.ts";

const expireEveryMs = 5_000;

/** A long round is followed by a longer pause, up to `pauseMsMax`. */
const pauseTimes = 20;
const pauseMsMax = 60_000;

export const expiryLoop = (env: Env, store: Store, graceMs: number) =>
  loop({
    name: "expiry of the recycle bin",
    effects: ["deletes-by-rule"],
    everyMs: expireEveryMs,
    delayMs: 1_000,
    retry: 30_000,
    async run(signal) {
      const startMs = env.clock.monotonic();
      const entries = await expireTrash(env, store, { graceMs, signal });
      if (entries > 0) env.log.info("entries of the recycle bin expired", { entries });
      const restMs = (env.clock.monotonic() - startMs) * pauseTimes;
      return { waitMs: Math.min(expireEveryMs + restMs, pauseMsMax) };
    },
  });
