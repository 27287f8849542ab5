// A PD whose host is down never responds. Each operation must still end at its retry timeout.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openClient } from "../client.ts";
import { withSimulatedCluster } from "../testing/simulated-cluster.ts";
import type { CallOptions, Transport } from "../transport.ts";

test("any number of operations that miss the region cache time out on schedule", () =>
  withSimulatedCluster({}, async ({ world, transport }) => {
    let isSilent = false;
    const untilAborted = (signal: AbortSignal | undefined) =>
      new Promise((_, reject) => {
        signal?.addEventListener("abort", () => reject(new Error("cancelled")));
      });
    const mute: Transport = {
      connect: (address) => {
        const connection = transport.connect(address);
        return {
          close: () => connection.close(),
          client: (service) => {
            const calls = connection.client(service) as Record<
              string,
              (...given: unknown[]) => unknown
            >;
            const muted = Object.entries(calls).map(([name, call]) => [
              name,
              (request: unknown, options: CallOptions = {}) =>
                isSilent ? untilAborted(options.signal) : call(request, options),
            ]);
            return Object.fromEntries(muted);
          },
        };
      },
    };
    const options = { endpoints: ["pd.test:2379"], retryTimeoutMs: 20_000 };
    const client = await openClient(world.env, { transport: mute }, options);
    isSilent = true;
    const startMs = world.nowMs();
    const ends = await Promise.all(
      Array.from({ length: 50 }, (_, index) =>
        client.raw.get(`k${index}`).then(
          () => assert.fail("the call succeeded without a PD"),
          () => world.nowMs() - startMs,
        ),
      ),
    );
    const lastMs = Math.max(...ends);
    isSilent = false;
    await client.close();
    assert.ok(lastMs < 30_000, `the last of 50 ends after ${Math.round(lastMs / 1000)} s`);
  }));
