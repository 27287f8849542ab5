// A request must not wait forever for a store that will never respond.

import { ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Tikv } from "../../proto/tikvpb.ts";
import { routes } from "../../rpc/routes.ts";
import { createHandlerTransport } from "../testing/handler-transport.ts";
import { CommandStream } from "./command-stream.ts";

test("a request on a stream that has just ended fails at once and counts as unsent", async () => {
  const { clock } = createSimulatedWorld(1).env;
  const stream = new CommandStream(clock, createHandlerTransport(() => null).connect("gone"));
  stream.end("the store went away");
  const request = { type: "rawGet", value: { key: Buffer.from("k") } } as const;
  await rejects(async () => stream.send(request, undefined, 120_000), { code: "store-gone" });
});

test("the client waits for a slow store, but not for one that hangs", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const open = (hangs: boolean) => {
    const BatchCommands = async function* (
      frames: AsyncIterable<{ requestIds: readonly bigint[] }>,
    ) {
      for await (const { requestIds } of frames) {
        // The first request waits for a lock; the others are keepalives.
        const answered = hangs ? [] : requestIds.filter((id) => id > 1n);
        const responses = answered.map(() => ({ type: "empty", value: {} }) as const);
        if (answered.length > 0) yield { responses, requestIds: answered };
      }
    };
    const served = routes(Tikv, { BatchCommands } as never);
    return new CommandStream(clock, createHandlerTransport(() => served).connect("store"));
  };
  const request = { type: "rawGet", value: { key: Buffer.from("k") } } as const;
  await world.drive(
    (async () => {
      const busy = open(false);
      const waiting = Promise.race([busy.send(request, undefined, 120_000), clock.sleep(60_000)]);
      await rejects(
        open(true).send(request, undefined, 120_000),
        /connection to the store was lost/,
      );
      ok(clock.monotonic() < 10_000, "a store that hangs is noticed soon");
      await waiting;
      ok(!busy.hasEnded, "a busy store was given up");
      busy.end("the test is over");
    })(),
  );
});
