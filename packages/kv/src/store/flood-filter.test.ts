import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Draft } from "../proto/codec.ts";
import {
  BatchCommandsRequest,
  BatchCommandsResponse,
  type CommandRequest,
  ReceivedFrame,
} from "../proto/tikvpb.ts";
import { RequestQueue } from "../rpc/request-queue.ts";
import { batchCommands } from "./batch-commands.ts";
import { copied } from "./testing/store-world.ts";

/** Sends a frame to a store whose reads and region 1 are flooded. Returns what became of each request. */
function send(frame: Uint8Array, isOverloaded = true) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const queue = new RequestQueue(world.env);
  if (isOverloaded) queue.meter.count("wait");
  queue.sheds = (group) => group === null || group === 1;
  const locks = { mayHaveName: (name: string) => name.includes("locked") };
  const scheduler = { locks, memoryLocks: { get: () => null } } as never;
  const store = { dispatch: () => ({}) as never, flood: { clock, queue, scheduler } };
  async function* frames() {
    yield new ReceivedFrame(frame);
  }
  const receive = async () => {
    const results: string[] = [];
    for await (const draft of batchCommands(store, frames(), new AbortController())) {
      const { requestIds, responses } = copied<BatchCommandsResponse>(BatchCommandsResponse, draft);
      for (const [at, response] of responses.entries()) {
        ok(response !== null);
        const { error, regionError } = response.value as { error?: object; regionError?: object };
        const result = regionError ? "busy" : error ? "skipped" : "served";
        results[Number(requestIds[at])] = `${response.type} ${result} at ${clock.monotonic()}`;
      }
    }
    return results;
  };
  return world.drive(receive());
}

const frameOf = (requests: Draft<CommandRequest>[]) =>
  BatchCommandsRequest.encode({ requests, requestIds: requests.map((_, at) => BigInt(at)) });
const context = { regionId: 1n };

test("the excess of each frequent command is refused late, and only in an overload", async () => {
  const types = [
    "get",
    "batchGet",
    "rawGet",
    "coprocessor",
    "pessimisticLock",
    "prewrite",
    "rawPut",
    "rawBatchPut",
  ] as const;
  const frame = frameOf(types.map((type) => ({ type, value: { context } })));
  deepEqual(
    await send(frame),
    types.map((type) => `${type} busy at 4000`),
  );
  deepEqual(
    await send(frame, false),
    types.map((type) => `${type} served at 0`),
  );
});

test("a flood spares other regions, and work that releases locks", async () => {
  const requests: Draft<CommandRequest>[] = [
    { type: "prewrite", value: { context: { regionId: 2n } } },
    { type: "prewrite", value: { context, forUpdateTs: 5n } },
    { type: "commit", value: { context } },
    { type: "batchRollback", value: { context, keys: [Buffer.from("a"), Buffer.from("locked")] } },
  ];
  deepEqual(
    await send(frameOf(requests)),
    requests.map(({ type }) => `${type} served at 0`),
  );
  const idle = frameOf([{ type: "batchRollback", value: { context, keys: [Buffer.from("a")] } }]);
  deepEqual(await send(idle), ["batchRollback skipped at 0"]);
});

test("a stream delays a limited number of refusals", async () => {
  const results = await send(frameOf(Array(65_540).fill({ type: "get", value: {} })));
  equal(results.filter((result) => result === "get busy at 0").length, 4);
});

test("a malformed frame ends its call with INVALID_ARGUMENT", async () => {
  for (const isOverloaded of [true, false])
    for (const hex of ["0a05", "0a021a05"])
      await rejects(send(Buffer.from(hex, "hex"), isOverloaded), { status: "invalid-argument" });
});
