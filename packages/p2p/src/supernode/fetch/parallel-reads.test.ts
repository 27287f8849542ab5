// A supernode reads from a registry that needs 16 seconds for the blob on one connection.

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { err } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { MiB } from "../../agent/testing/parts.ts";
import { play } from "../../agent/testing/virtual-cluster.ts";

const content = Buffer.alloc(4 * MiB, createSimulatedRandom(1, "blob").bytes(1021));
const aloneMs = 16_000;

interface Registry {
  /** True if all connections share one link. */
  readonly isShared?: boolean;
  readonly ranges?: boolean;
  /** Returns the status of a refusal, "queue" to send no response, or null to serve the request. */
  readonly refuse?: (open: number, nowMs: number) => number | "queue" | null;
}

/** Pulls the blob through an agent, and checks that the registry sent one copy. */
async function pull({ isShared = false, ranges = true, refuse }: Registry) {
  const seen = { open: 0, most: 0, refused: 0, ms: 0 };
  await play(async (cluster, clock) => {
    const { source } = cluster;
    const { read } = source;
    const startMs = clock.monotonic();
    async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      try {
        for await (const chunk of chunks) {
          for (let at = 0; at < chunk.length; at += 10_000) {
            const part = chunk.subarray(at, at + 10_000);
            await clock.sleep(
              (part.length / content.length) * aloneMs * (isShared ? seen.open : 1),
            );
            yield part;
          }
        }
      } finally {
        seen.open--;
      }
    }
    source.find = async () => ({ ok: true, value: { bytes: content.length, ranges } });
    source.read = async (wanted, range, signal) => {
      const status = refuse?.(seen.open, clock.monotonic() - startMs) ?? null;
      if (status !== null) seen.refused++;
      if (status === "queue") await clock.sleep(3_600_000, signal);
      else if (status !== null) return err({ status, challenge: null, message: "refused" });
      seen.most = Math.max(seen.most, ++seen.open);
      const given = await read(wanted, range, signal);
      return given.ok ? { ...given, value: slowly(given.value) } : given;
    };
    cluster.supernode();
    const agent = cluster.agent("a");
    ok((await agent.get(source.putBlob("library/app", content))).body.equals(content));
    seen.ms = clock.monotonic() - startMs;
    equal(agent.agent.received().supernode, content.length);
    ok(source.sentBytes < 1.03 * content.length, `the registry sent ${source.sentBytes} bytes`);
  });
  return seen;
}

test("a source that limits each connection is read on eight", async () => {
  const { most, ms } = await pull({});
  equal(most, 8);
  ok(ms < aloneMs / 3, `${ms} ms`);
});

test("connections that add no speed are not multiplied", async () => {
  equal((await pull({ isShared: true })).most, 2);
});

test("a source without ranges is read on one connection", async () => {
  equal((await pull({ ranges: false })).most, 1);
});

for (const status of [403, 429, 503, "queue"] as const) {
  test(`a source that allows three connections (${status}) is not asked again and again`, async () => {
    const { ms, refused } = await pull({ refuse: (open) => (open < 3 ? null : status) });
    ok(refused > 0 && refused < 8 && ms < aloneMs / 2, `${refused} refusals in ${ms} ms`);
  });
}

for (const lifeMs of [300, 1_300, 2_300]) {
  test(`a read finishes although its credential expires after ${lifeMs} ms`, async () => {
    ok((await pull({ refuse: (_, nowMs) => (nowMs < lifeMs ? null : 403) })).refused > 0);
  });
}
