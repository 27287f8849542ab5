// Runs the `Store` conformance suite on the client, over real sockets.

import { storeConformance } from "../../txn/conformance.ts";
import { withGrpcCluster } from "../testing/grpc-cluster.ts";

storeConformance("cluster store over gRPC", (body) =>
  withGrpcCluster(async ({ client, pass }) => {
    const store = client.store();
    await body({ store, pass });
    await store.close();
  }),
);
