import assert from "node:assert/strict";
import { test } from "node:test";
import { SafeTsMessageType } from "../../proto/replicationpb.ts";
import { MarkDates } from "./mark-dates.ts";
import { safeTsMessage } from "./safe-ts-peers.ts";

const now = 1_000n;
const lag = 400n;

/** Asks about one region, whose local replica opens after this many pauses. */
function askAfter(pausesUntilOpen: number): Promise<bigint> {
  let pauses = 0;
  const clock = { sleep: async () => void pauses++ };
  const backend = {
    held: { scan: () => [{ id: 7, peers: [{ storeId: 1 }, { storeId: 2 }] }] },
    safeTsPeers: {
      readable: () => (pauses < pausesUntilOpen ? null : { applied: { index: 9 } }),
      send(to: number, { regions, round }: { regions: bigint[]; round: bigint }) {
        const type = SafeTsMessageType.markAnswer;
        void dates.receive(to, safeTsMessage({ type, round, regions, lags: [lag] }));
      },
    },
  };
  const dates = new MarkDates(clock as never, { storeId: 1, backend } as never);
  const range = { lower: Buffer.from("za"), upper: Buffer.from("zb") };
  return dates.ask([range], now, new AbortController().signal);
}

test("a store takes the earlier date of another replica, also if its own is still opening", async () => {
  assert.equal(await askAfter(0), now - lag);
  assert.equal(await askAfter(3), now - lag);
});

test("a store keeps its own date if its replica does not open", async () => {
  assert.equal(await askAfter(Number.POSITIVE_INFINITY), now);
});
