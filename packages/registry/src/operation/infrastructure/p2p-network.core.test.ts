import { deepEqual } from "node:assert/strict";
import test from "node:test";
import type { ApiSupernodeReport } from "../../base/schema/index.ts";
import { mergeReadings } from "./p2p-network.core.ts";

const traffic = (bytes: number) => ({
  from_peers: bytes,
  from_supernode: 2 * bytes,
  from_source: 3 * bytes,
});

function reading(url: string, id: string, bytes: number) {
  const received_bytes = traffic(bytes);
  const nodes = [{ id: "node", connected: true, received_bytes }];
  const report = { supernode: { id, address: id, received_bytes }, nodes, downloads: [] };
  return { url, state: "up" as const, report: report as unknown as ApiSupernodeReport };
}

test("traffic is summed over the supernodes, and one with two URLs counts once", () => {
  const { status, nodes } = mergeReadings([
    reading("http://a", "a", 1),
    reading("http://b", "b", 10),
    reading("http://alias", "b", 10),
  ]);
  deepEqual(status.totals?.received_bytes, traffic(11));
  deepEqual(
    nodes.map((node) => node.received_bytes),
    [traffic(11)],
  );
});
