// Steps the wall clock of one host at a time. The mesh has no wall clock, so this runs whole agents
// and supernodes. Certificates need real TLS: see identity/wrong-clocks.test.ts in packages/p2p.

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { MiB, play } from "@sampan/p2p/agent/testing";

const stepsMs = [5 * 60_000, 8 * 3_600_000, 365 * 86_400_000].flatMap((ms) => [ms, -ms]);
const to1970Ms = -1_700_000_000_000;

// These two issue and judge the tickets.
for (const host of ["supernode", "seeder"]) {
  test(`peers share layers while the ${host}'s clock is wrong, and afterwards`, () =>
    play(async (cluster, clock) => {
      const { supernode } = cluster.supernode();
      const agents = [cluster.agent("seeder"), cluster.agent("reader")];
      const steps = [...stepsMs, to1970Ms].flatMap((ms) => [ms, -ms]);
      for (const [index, byMs] of steps.entries()) {
        const step = `step ${index}, by ${byMs} ms`;
        cluster.jumpWallClock(host, byMs);
        await clock.sleep(2_000);
        const before = supernode.activity().receivedBytes.fromPeers;
        const content = Buffer.alloc(2 * MiB, index);
        const digest = cluster.source.putBlob("library/app", content);
        for (const agent of agents) {
          ok((await agent.get(digest)).body.equals(content), step);
          await clock.sleep(5_000);
        }
        const { nodes, receivedBytes } = supernode.activity();
        ok(receivedBytes.fromPeers > before, `no bytes came from a peer after ${step}`);
        equal(cluster.source.sentBytes, (index + 1) * content.length, step);
        equal(nodes.filter(({ isConnected }) => isConnected).length, agents.length, step);
      }
    }));
}
