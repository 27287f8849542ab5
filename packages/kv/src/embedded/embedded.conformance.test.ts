// Runs the transaction conformance suite on the embedded store: without delays, on a slow disk, and
// through the strict store with fault injection off.

import type { Clock } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { longSnapshotConformance, storeConformance } from "../txn/conformance.ts";
import { createStrictStore, strictCalm } from "../txn/strict.ts";
import type { EmbeddedStore } from "./embedded.ts";
import { slowDisk, withSimulatedStore } from "./testing/simulated-store.ts";

storeConformance("embedded store", (body) => withSimulatedStore({}, body));

storeConformance("embedded store on a slow disk", (body) =>
  withSimulatedStore({ engine: slowDisk }, body),
);

storeConformance("strict store over an embedded store", (body) =>
  withSimulatedStore({ engine: slowDisk }, async ({ world, store, pass }) => {
    const strict = createStrictStore(world.env, store, strictCalm);
    await body({ store: strict, pass });
    await strict.close();
  }),
);

/** `run` would wait for far more garbage than the suite makes. */
async function collectEagerly(
  store: EmbeddedStore,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  while (await sleepUnlessAborted(clock, 60_000, signal)) await store.gc(store.newestTimestamp());
}

longSnapshotConformance("embedded store", (body) =>
  withSimulatedStore({}, ({ world, store, pass }) =>
    body({ store, pass, run: (signal) => collectEagerly(store, world.env.clock, signal) }),
  ),
);

longSnapshotConformance("strict store over an embedded store", (body) =>
  withSimulatedStore({ engine: slowDisk }, async ({ world, store, pass }) => {
    const strict = createStrictStore(world.env, store, strictCalm);
    await body({
      store: strict,
      pass,
      run: (signal) => collectEagerly(store, world.env.clock, signal),
    });
    await strict.close();
  }),
);
