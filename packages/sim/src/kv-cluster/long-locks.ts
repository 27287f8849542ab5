// Production clients that hold pessimistic locks for longer than an election takes. Some lock is held
// nearly all the time, so it meets every leader transfer, split, merge and crash of its region.

import { errorMessage } from "@sampan/env";
import { withRealClient } from "../kv-node/real-client.ts";
import type { NodeTarget } from "../kv-node/target.ts";
import { createLockHolders } from "../workloads/lock-holders.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";

const clients = 3;
const holdMsMax = 5_000;
const pauseMsMax = 300;

export function createLongLocks(cluster: SimulatedCluster): ClusterFeature | null {
  const { pd, problem, random, settings, wire, world } = cluster;
  if (settings.keys === "raw") return null;
  const holders = createLockHolders({ name: "long", keyCount: 1 + random.int(3), holdMsMax });
  /** By client: the monotonic time at which its transaction began. */
  const beganMs = new Map<number, number>();
  const { clock } = world.env;
  let isStopping = false;
  let running: Promise<unknown> = Promise.resolve();

  async function hold(rough: NodeTarget, slot: number): Promise<void> {
    const { env } = world.process(`lock-holder-${slot}`);
    const options = { ...settings, endpoints: pd.endpoints };
    const { store } = await withRealClient(env, wire.transport(env), rough, options);
    while (!isStopping) {
      beganMs.set(slot, clock.monotonic());
      const { outcome } = await holders.step({ env, slot, target: store }, false);
      beganMs.delete(slot);
      world.trace(`long-locks ${outcome}`);
      await env.clock.sleep(env.random.int(pauseMsMax));
    }
  }

  return {
    start: ({ target }) => {
      const all = Array.from({ length: clients }, (_, slot) => hold(target, slot));
      running = Promise.all(all).catch((error) => {
        problem(`a lock holder failed: ${errorMessage(error)}`);
      });
    },
    transactionAgeMs: () => clock.monotonic() - Math.min(clock.monotonic(), ...beganMs.values()),
    stop: async () => {
      isStopping = true;
      await running;
    },
    check: (client) => holders.check({ ...client, target: client.target.store }),
  };
}
