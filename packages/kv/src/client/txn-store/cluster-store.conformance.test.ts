// Runs the `Store` conformance suite on the client, in a keyspace that spans many regions.

import { longSnapshotConformance, storeConformance } from "../../txn/conformance.ts";
import { withSimulatedCluster } from "../testing/simulated-cluster.ts";

/** Region boundaries inside the ranges that the suite writes together, scans, counts and locks. */
const borders = ["b", "bb", "d", "k", "k1", "k10500", "k9", "n", "n0050", "o", "on/b", "x", "y"];

storeConformance("cluster store over regions", (body) =>
  withSimulatedCluster({ keyspace: "DEFAULT", borders }, async ({ client, pass }) => {
    const store = client.store();
    await body({ store, pass });
    await store.close();
  }),
);

longSnapshotConformance("cluster store over regions", (body) =>
  withSimulatedCluster({ keyspace: "DEFAULT", borders: ["b"] }, async ({ client, pass }) => {
    const store = client.store();
    // Garbage collection runs in another store, which knows of the snapshot only through PD.
    await body({ store, pass, run: (signal) => client.store().run(signal) });
    await store.close();
  }),
);
