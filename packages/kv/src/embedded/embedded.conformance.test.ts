// Runs the transaction conformance suite on the embedded store: without delays, on a slow disk, and
// through the strict store with fault injection off.

import { longSnapshotConformance, storeConformance } from "../txn/conformance.ts";
import { createStrictStore, strictCalm } from "../txn/strict.ts";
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

longSnapshotConformance("embedded store", (body) =>
  withSimulatedStore({}, ({ store, pass }) =>
    body({ store, pass, run: (signal) => store.run(signal) }),
  ),
);

longSnapshotConformance("strict store over an embedded store", (body) =>
  withSimulatedStore({ engine: slowDisk }, async ({ world, store, pass }) => {
    const strict = createStrictStore(world.env, store, strictCalm);
    await body({ store: strict, pass, run: (signal) => store.run(signal) });
    await strict.close();
  }),
);
