// Swarms in which links break, nodes leave and return, and neighbours dial each other at once. In
// any order, every remaining node must get every blob, and no honest node may be banned.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Membership } from "./exchange.ts";
import { bytesOf, inCluster, MiB, type TestBlob, type TestNode } from "./testing/cluster.ts";

const agentsCount = 6;
const faultsCount = 40;
const seeds = process.env["SAMPAN_FUZZ_SEED"]?.split(",").map(Number) ?? [1, 2, 3, 4];

for (const seed of seeds) {
  test(`blobs arrive while links break and nodes come and go (SAMPAN_FUZZ_SEED=${seed})`, () =>
    inCluster(seed, async (cluster, world) => {
      const { random, clock } = world.env;
      // At the higher rate, pieces travel in runs.
      const speed = seed % 4 === 0 ? 6 : 1;
      const blobs = [cluster.blob(speed * 3 * MiB), cluster.blob(MiB)];
      const agents: TestNode[] = [];
      for (let count = 0; count < agentsCount; count++) {
        agents.push(await cluster.agent({ uploadRate: speed * 2 * MiB }));
      }
      const entered = new Map<string, Membership>();
      const enter = async (agent: TestNode, blob: TestBlob): Promise<void> => {
        entered.set(`${agent.self.name} ${blob.digest}`, await cluster.enter(agent, blob));
      };
      const pick = <One>(all: readonly One[]): One => all[random.int(all.length)] as One;
      for (const blob of blobs) {
        for (const agent of agents) await enter(agent, blob);
        void cluster.seed(blob);
      }
      for (let fault = 0; fault < faultsCount; fault++) {
        await clock.sleep(random.int(200));
        const agent = pick(agents);
        const blob = pick(blobs);
        const membership = entered.get(`${agent.self.name} ${blob.digest}`);
        assert.ok(membership !== undefined);
        const links = [...membership.neighbours()].map(({ link }) => link);
        if (random.int(3) === 0) {
          membership.leave();
          await clock.sleep(random.int(5));
          await enter(agent, blob);
        } else if (links.length > 0) {
          const link = pick(links);
          link.close("a fault of the test");
          if (link.role === "supernode") await cluster.connect(agent);
        }
      }
      for (const [name, membership] of entered) {
        const blob = blobs.find(({ digest }) => name.endsWith(digest));
        assert.equal(await membership.complete, true);
        assert.ok(blob !== undefined && (await bytesOf(membership)).equals(blob.content));
      }
      const warnings = world.lines.filter(({ level }) => level === "warn");
      assert.deepEqual(warnings, []);
    }));
}
