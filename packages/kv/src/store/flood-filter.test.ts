import { deepEqual, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Draft } from "../proto/codec.ts";
import type { RegionError } from "../proto/errorpb.ts";
import {
  BatchCommandsRequest,
  BatchCommandsResponse,
  type CommandRequest,
  ReceivedFrame,
} from "../proto/tikvpb.ts";
import { RequestQueue } from "../rpc/request-queue.ts";
import { batchCommands } from "./batch-commands.ts";
import { commandTable } from "./commands.ts";
import { type QueuedRequest, workOf } from "./queued-work.ts";
import { copied } from "./testing/store-world.ts";

interface Conditions {
  readonly stuckMs?: number;
  /** How long the client takes to read each frame of responses. */
  readonly readMs?: number;
  /** A frame that is sent 50 ms after the others. */
  readonly later?: Uint8Array;
  readonly run?: (request: CommandRequest, clock: Clock) => object;
}

/**
 * Sends frames together to an overloaded store, in which region 1 is stuck for a time. Returns what became
 * of each request.
 */
function send(sent: readonly Uint8Array[], conditions: Conditions = {}) {
  const { stuckMs = 60_000, readMs = 0, later, run = () => ({}) } = conditions;
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const queue = new RequestQueue(world.env);
  const call = new AbortController();
  queue.meter.count("wait");
  for (let count = 0; count <= 256; count++)
    void queue.submit(
      workOf("write", { context } as QueuedRequest, call, () => clock.sleep(stuckMs)),
    );
  queue.hasBacklogIn = (group) => group === null || group === 1;
  const locks = { mayHaveName: (name: string) => name.includes("locked") };
  const scheduler = { locks, memoryLocks: { get: () => null } } as never;
  const dispatch = (request: CommandRequest) =>
    queue.submit({
      ...workOf(commandTable[request.type].queuesAs, request.value as QueuedRequest, call, () =>
        run(request, clock),
      ),
      refuse: (message) => ({ regionError: { message: `decoded and ${message}` } }),
    }) as never;
  const store = { dispatch, flood: { queue, scheduler } };
  async function* frames() {
    const bounds: number[] = [];
    for (const { length } of sent) bounds.push(bounds.at(-1) ?? 0, (bounds.at(-1) ?? 0) + length);
    yield new ReceivedFrame(Buffer.concat(sent), bounds);
    if (later === undefined) return;
    await clock.sleep(50);
    yield new ReceivedFrame(later);
  }
  const receive = async () => {
    const results: string[] = [];
    for await (const draft of batchCommands(store, frames(), call)) {
      const { requestIds, responses } = copied<BatchCommandsResponse>(BatchCommandsResponse, draft);
      for (const [at, response] of responses.entries()) {
        ok(response !== null);
        const { error, regionError } = response.value as {
          error?: object;
          regionError?: RegionError;
        };
        const result = regionError?.serverIsBusy
          ? "busy"
          : (regionError?.message ?? (error ? "skipped" : "served"));
        results[Number(requestIds[at])] = `${response.type} ${result} at ${clock.monotonic()}`;
      }
      if (readMs > 0) await clock.sleep(readMs);
    }
    return results;
  };
  return world.drive(receive());
}

const frameOf = (requests: Draft<CommandRequest>[]) =>
  BatchCommandsRequest.encode({ requests, requestIds: requests.map((_, at) => BigInt(at)) });
const context = { regionId: 1n };

test("the excess of writes is served if its turn comes, or else refused late and undecoded", async () => {
  const types = ["prewrite", "rawPut", "rawBatchPut"] as const;
  const many = Array.from({ length: 30 }, () => types).flat();
  const frame = frameOf(many.map((type) => ({ type, value: { context } })));
  deepEqual(
    await send([frame]),
    many.map((type) => `${type} busy at 4010`),
  );
  deepEqual(
    await send([frame], { stuckMs: 3_000 }),
    many.map((type) => `${type} served at 3000`),
  );
});

test("a request's time limit includes its wait in a bundle", async () => {
  const value = { context: { ...context, maxExecutionDurationMs: 500n } };
  deepEqual(await send([frameOf([{ type: "rawPut", value }])], { stuckMs: 600 }), [
    "rawPut decoded and expired at 600",
  ]);
});

test("a flood spares other regions, and work that releases locks", async () => {
  const requests: Draft<CommandRequest>[] = [
    { type: "prewrite", value: { context: { regionId: 2n } } },
    { type: "prewrite", value: { context, forUpdateTs: 5n } },
    { type: "commit", value: { context } },
    { type: "batchRollback", value: { context, keys: [Buffer.from("a"), Buffer.from("locked")] } },
  ];
  deepEqual(
    await send([frameOf(requests)]),
    requests.map(({ type }) => `${type} served at 0`),
  );
  const idle = frameOf([{ type: "batchRollback", value: { context, keys: [Buffer.from("a")] } }]);
  deepEqual(await send([idle]), ["batchRollback skipped at 0"]);
});

const gets = frameOf(Array(70).fill({ type: "get", value: {} }));
const largeResponse = { value: Buffer.alloc(2 ** 20) };
const answerGets = ({ type }: CommandRequest) => (type === "get" ? largeResponse : {});

test("bundled reads are all answered, although their responses fill the stream", async () => {
  deepEqual(
    await send([gets], { stuckMs: 100, run: answerGets }),
    Array(70).fill("get served at 0"),
  );
});

test("bundles wait only a limited time for a client that does not read", async () => {
  const results = await send([gets], { readMs: 5_000, run: answerGets });
  deepEqual(
    results.map((result) => result.split(" ")[1]),
    [...Array(32).fill("served"), ...Array(38).fill("busy")],
  );
});

test("a commit passes the bundles that wait for room in its stream", async () => {
  const started: string[] = [];
  const run = (request: CommandRequest) => {
    started.push(request.type);
    return answerGets(request);
  };
  await send([gets], { readMs: 100, run, later: frameOf([{ type: "commit", value: {} }]) });
  deepEqual(started, [...Array(32).fill("get"), "commit", ...Array(38).fill("get")]);
});

test("a bundle does not wait for its stream's scans", async () => {
  const frame = frameOf([
    { type: "rawPut", value: { context } },
    ...Array(16).fill({ type: "scan", value: {} }),
  ]);
  const run = ({ type }: CommandRequest, clock: Clock) =>
    type === "scan" ? clock.sleep(9_000).then(() => ({})) : {};
  deepEqual((await send([frame], { stuckMs: 100, run }))[0], "rawPut served at 100");
});

test("a small request, bundled or not, does not keep its neighbours in memory", async () => {
  const put = (regionId: bigint, value: Buffer) =>
    ({ type: "rawPut", value: { context: { regionId }, value } }) as const;
  const frame = frameOf([
    put(1n, Buffer.from("bundled")),
    put(2n, Buffer.from("direct")),
    put(2n, largeResponse.value),
  ]);
  const values: Uint8Array[] = [];
  const run = (request: CommandRequest, clock: Clock) => {
    ok(request.type === "rawPut");
    const { value } = request.value;
    // The large value is a view of the received bytes. Erasing them shows who else still uses them.
    if (value.length < 2 ** 20) values.push(value);
    else clock.timer(1, () => new Uint8Array(value.buffer).fill(0));
    return {};
  };
  await send([frame], { stuckMs: 100, run });
  deepEqual(values.map(String), ["direct", "bundled"]);
});

test("a frame with too many IDs does not shift those of the next", async () => {
  const frames = [
    BatchCommandsRequest.encode({ requests: [{ type: "get", value: {} }], requestIds: [0n, 7n] }),
    BatchCommandsRequest.encode({ requests: [{ type: "rawGet", value: {} }], requestIds: [1n] }),
  ];
  deepEqual(await send(frames), ["get served at 0", "rawGet served at 0"]);
});

test("a malformed frame ends its call with INVALID_ARGUMENT", async () => {
  const next = frameOf([{ type: "get", value: { context } }]);
  // The last one is malformed inside a get, so it fails only when its bundle is opened.
  for (const hex of ["0a05", "120180", "0a021a05", "0a040a021205"])
    await rejects(send([Buffer.from(hex, "hex"), next]), { status: "invalid-argument" });
});
