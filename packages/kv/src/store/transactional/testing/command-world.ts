// Runs a scenario's commands against a store, using the protocol's field names:
//
//   COMMAND field=value flag        lists are comma-separated
//   put KEY=VALUE                   a mutation: put insert delete lock check
//                                   pessimistic pessimistic-insert; ! and ? assert that the key
//                                   has a value, or none: put! put?
//   again                           repeats the last request
//   restart now=TIMESTAMP           discards the in-memory state
//   rows                            writes the in-memory locks, and lists the engine's rows

import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { renderBytes, renderRow } from "../../../core/testing/mvcc-text.ts";
import type { Command } from "../../../core/testing/scenario.ts";
import type { Engine } from "../../../engine/engine.ts";
import { createMemoryEngine, type MemoryEngine } from "../../../engine/memory.ts";
import { createWriteBatch } from "../../../engine/write-batch.ts";
import { Assertion, Op } from "../../../proto/kvrpcpb.ts";
import { CommandRequest } from "../../../proto/tikvpb.ts";
import { Applier } from "../../apply.ts";
import type { CommandName } from "../../commands.ts";
import type { PlacementDriver } from "../../placement.ts";
import { Proposer } from "../../regions/propose.ts";
import type { RegionGuard } from "../../regions/region-guard.ts";
import { putCommitBound } from "../../store-records.ts";
import { MemoryLocks, soleLeader } from "../memory-locks.ts";
import { TxnScheduler, type TxnSchedulerDeps } from "../txn-scheduler.ts";
import { type Caller, createCaller } from "./command-caller.ts";

/** A guard for a single region that covers all keys. */
export const wholeRange: RegionGuard = {
  watch: () => () => null,
  check: () => null,
  range: () => ({ start: Buffer.alloc(0), end: null }),
  grow: () => null,
};

/** Writes the commit bound of a new store, which has no commits. */
export async function beginCommits(engine: Engine): Promise<void> {
  const batch = createWriteBatch();
  putCommitBound(batch, 0n);
  await engine.write(batch, { sync: true });
}

/** The scheduler must be the only one that writes to the engine. */
export function createScheduler(
  env: Env,
  parts: Omit<TxnSchedulerDeps, "applier" | "memoryLocks" | "proposer"> & {
    readonly engine: Engine;
  },
): TxnScheduler {
  const applier = new Applier(env.clock, parts.engine, "v1");
  const proposer = new Proposer(applier, null);
  const deps = { proposer, stored: applier.locks, leaderState: soleLeader };
  const memoryLocks = new MemoryLocks(env.clock, deps, { isEnabled: true });
  return new TxnScheduler(env, { ...parts, applier, memoryLocks, proposer });
}

/** A stand-in for PD that issues consecutive timestamps after `last`. */
export function createClockwork(last = 0n): PlacementDriver {
  let newest = last;
  return {
    clusterId: 1n,
    timestamp: async () => {
      newest += 1n;
      return newest;
    },
    allocateIds: async () => [],
    safePoint: async () => 0n,
    unfinishedRestore: async () => null,
    report: async () => undefined,
  };
}

export function createCommandWorld(): (command: Command) => Promise<string[]> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, { delayMsMax: 4, readsPerWait: 3 });
  const start = (now: bigint) => {
    const parts = { engine, placement: createClockwork(now), regions: wholeRange };
    const scheduler = createScheduler(world.env, parts);
    return { call: createCaller(scheduler), memoryLocks: scheduler.memoryLocks };
  };
  let store = start(0n);
  let last: Command | null = null;
  const begun = world.drive(beginCommits(engine));
  return async (command) => {
    await begun;
    if (command.name === "rows")
      return world.drive(store.memoryLocks.persistAll().then(() => rowsOf(engine)));
    if (command.name === "restart") {
      store = start(BigInt(command.arguments.get("now") ?? 0));
      return ["ok"];
    }
    if (command.name !== "again") last = command;
    if (last === null) throw new Error("nothing was asked before");
    return world.drive(callAsTold(store.call, last));
  };
}

async function callAsTold(call: Caller, command: Command): Promise<string[]> {
  const name = command.name as CommandName;
  const response = await call(name, requestOf(command) as never);
  const lines = fieldLines(response);
  return lines.length === 0 ? ["ok"] : lines;
}

function requestOf(command: Command): Record<string, unknown> {
  const type = command.name as CommandName;
  const blank = CommandRequest.decode(CommandRequest.encode({ type, value: {} } as never));
  if (!blank.ok || blank.value === null) throw new Error(`there is no command ${type}`);
  const fields = blank.value.value as unknown as Record<string, unknown>;
  const request: Record<string, unknown> = {};
  for (const [name, text] of command.arguments) {
    if (name === "committedLocks" || name === "resolvedLocks") {
      request["context"] = { [name]: text.split(",").map(BigInt) };
    } else if (name === "txnInfos") {
      request[name] = text.split(",").map((info) => {
        const [txn = "", status = ""] = info.split(":");
        return { txn: BigInt(txn), status: BigInt(status) };
      });
    } else {
      if (!(name in fields)) throw new Error(`${type} has no field ${name}`);
      request[name] = fieldValue(fields[name], text);
    }
  }
  if (command.input.length > 0) request["mutations"] = command.input.map(mutationOf);
  return request;
}

function fieldValue(blank: unknown, text: string): unknown {
  if (typeof blank === "bigint") return text === "max" ? 2n ** 64n - 1n : BigInt(text);
  if (typeof blank === "number") return Number(text);
  if (typeof blank === "boolean") return true;
  if (/^\d+(,\d+)*$/.test(text) && Array.isArray(blank)) return text.split(",").map(Number);
  if (Array.isArray(blank)) return text.split(",").map(bytesOf);
  return bytesOf(text);
}

const ops: Readonly<Record<string, number>> = {
  put: Op.put,
  insert: Op.insert,
  delete: Op.del,
  lock: Op.lock,
  check: Op.checkNotExists,
  pessimistic: Op.pessimisticLock,
  "pessimistic-insert": Op.pessimisticLock,
};

function mutationOf(line: string): Record<string, unknown> {
  const [name = "", word = ""] = line.split(" ");
  const op = name.replace(/[!?]$/, "");
  const [key = "", value = ""] = word.split("=");
  const long = /^(.)\*(\d+)$/.exec(value);
  const text = long === null ? value : (long[1] ?? "").repeat(Number(long[2]));
  const isAbsentAsserted = op === "pessimistic-insert" || name.endsWith("?");
  const isPresentAsserted = name.endsWith("!");
  const assertion = isAbsentAsserted
    ? Assertion.notExist
    : isPresentAsserted
      ? Assertion.exist
      : Assertion.none;
  return { op: ops[op], key: bytesOf(key), value: bytesOf(text), assertion };
}

function bytesOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}

/** Renders one line per field, and one per message in a list. */
function fieldLines(message: object): string[] {
  return Object.entries(message).flatMap(([name, value]) => {
    if (isAbsent(value)) return [];
    const isMessages = Array.isArray(value) && typeof value[0] === "object" && !isBytes(value[0]);
    const items = isMessages ? value : [value];
    return items.map((item) => `${name} ${render(item)}`.trimEnd());
  });
}

function render(value: unknown): string {
  if (isBytes(value)) return renderBytes(value);
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(render).join(" ")}]`;
  const fields = Object.entries(value).filter(([, field]) => !isAbsent(field));
  const words = fields.map(([name, field]) => {
    const isNested = typeof field === "object" && !isBytes(field);
    return isNested && !Array.isArray(field)
      ? `${name}(${render(field)})`
      : `${name}=${render(field)}`;
  });
  return words.join(" ");
}

function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array;
}

function isAbsent(value: unknown): boolean {
  if (isBytes(value) || Array.isArray(value)) return value.length === 0;
  return value === null || value === 0n || value === 0 || value === false || value === "";
}

async function rowsOf(engine: MemoryEngine): Promise<string[]> {
  const lines: string[] = [];
  for (const family of ["lock", "write", "default"] as const) {
    const all = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };
    const rows = engine.iterate(family, all);
    while (await rows.next()) lines.push(renderRow(family, rows.key, Buffer.from(rows.value)));
    rows.close();
  }
  return lines.length === 0 ? ["none"] : lines;
}
