// hot path
// Refuses the excess of a BatchCommands stream in an overload (ADR 0054). Decoding and queueing a request
// cost a third as much as committing it, so this reads only the fields that decide, and keeps only the ID.

import type { Clock, Result, Timer } from "@sampan/env";
import type { DecodeError, Draft } from "../proto/codec.ts";
import { Encoded } from "../proto/encoded.ts";
import { bytes, one, repeated, uint64, type Values } from "../proto/field.ts";
import { type Choice, choice, message } from "../proto/message.ts";
import { CommandResponse } from "../proto/tikvpb.ts";
import { CallRefused } from "../rpc/handlers.ts";
import { type RequestQueue, waitMsMax } from "../rpc/request-queue.ts";
import { commandTable } from "./commands.ts";
import { refuse, releasesNoLock, skippedRollback } from "./queued-work.ts";
import type { TxnScheduler } from "./transactional/txn-scheduler.ts";

const splitFrame = { requests: repeated(bytes(1)), requestIds: repeated(uint64(2)) };
export const SplitFrame = message<Values<typeof splitFrame>>("BatchCommandsRequest", splitFrame);

const region = { regionId: uint64(1) };
const routed = { context: one(1, message<Values<typeof region>>("Context", region)) };
const Routed = message<Values<typeof routed>>("Request", routed);
const prewrite = { ...routed, forUpdateTs: uint64(9) };
const rollback = { keys: repeated(bytes(3)) };
/** The frequent commands, with their numbers in tikvpb.ts. The request queue refuses the others. */
const heads = {
  get: one(1, Routed),
  prewrite: one(3, message<Values<typeof prewrite>>("PrewriteRequest", prewrite)),
  batchGet: one(7, Routed),
  batchRollback: one(8, message<Values<typeof rollback>>("BatchRollbackRequest", rollback)),
  rawGet: one(13, Routed),
  rawPut: one(15, Routed),
  rawBatchPut: one(16, Routed),
  coprocessor: one(22, Routed),
  pessimisticLock: one(23, Routed),
};
const Head = choice("BatchCommandsRequest.Request", heads);
type Name = keyof typeof heads;

/** Refusals within this time share one timer. */
const batchMs = 100;
/** Beyond this many delayed refusals in a stream, the others are sent at once. */
const delayedMax = 65_536;

export interface FloodDeps {
  readonly clock: Clock;
  readonly queue: RequestQueue;
  readonly scheduler: TxnScheduler;
}

type Respond = (id: bigint, response: Draft<CommandResponse>) => void;

interface Batch {
  readonly startMs: number;
  readonly timer: Timer;
  readonly ids: bigint[];
  readonly names: Name[];
}

/** Throws for a malformed message, which ends the call. */
export function decoded<Value>(result: Result<Value, DecodeError>): Value {
  if (!result.ok) throw new CallRefused("invalid-argument", result.error.text);
  return result.value;
}

export class FloodFilter {
  readonly #deps: FloodDeps;
  readonly #respond: Respond;
  readonly #batches: Batch[] = [];
  #delayed = 0;

  constructor(deps: FloodDeps, respond: Respond) {
    this.#deps = deps;
    this.#respond = respond;
  }

  get hasDelayed(): boolean {
    return this.#delayed > 0;
  }

  /** Returns true if the encoded request is refused. Its response then goes to `respond`. */
  refuses(id: bigint, request: Uint8Array): boolean {
    const head = decoded(Head.decode(request));
    if (head === null || !this.#isExcess(head)) return false;
    if (head.type === "batchRollback") this.#respond(id, refusalOf(head.type));
    else this.#delay(id, head.type);
    return true;
  }

  close(): void {
    for (const { timer } of this.#batches.splice(0)) timer.cancel();
    this.#delayed = 0;
  }

  #isExcess({ type, value }: Choice<typeof heads>): boolean {
    if (type === "batchRollback") return releasesNoLock(this.#deps.scheduler, value.keys);
    if (type === "prewrite" && value.forUpdateTs !== 0n) return false;
    const isWrite = commandTable[type].queuesAs === "write";
    return this.#deps.queue.sheds(isWrite ? Number(value.context?.regionId ?? 0) : null);
  }

  /** An early refusal would only bring an early retry. */
  #delay(id: bigint, name: Name): void {
    const { clock, queue } = this.#deps;
    if (this.#delayed >= delayedMax) {
      queue.meter.count("wait");
      this.#respond(id, refusalOf(name));
      return;
    }
    const startMs = clock.monotonic();
    let batch = this.#batches.at(-1);
    if (batch === undefined || startMs - batch.startMs >= batchMs) {
      batch = { startMs, timer: clock.timer(waitMsMax, () => this.#flush()), ids: [], names: [] };
      this.#batches.push(batch);
    }
    batch.ids.push(id);
    batch.names.push(name);
    this.#delayed += 1;
  }

  #flush(): void {
    const { ids = [], names = [] } = this.#batches.shift() ?? {};
    this.#delayed -= ids.length;
    this.#deps.queue.meter.count("wait", ids.length);
    for (const [at, name] of names.entries()) this.#respond(ids[at] ?? 0n, refusalOf(name));
  }
}

const refusals = new Map<Name, Draft<CommandResponse>>();

/** Each command's refusal is encoded once. */
function refusalOf(type: Name): Draft<CommandResponse> {
  const known = refusals.get(type);
  if (known !== undefined) return known;
  const value = type === "batchRollback" ? skippedRollback : refuse("wait");
  const plain = { type, value } as Draft<CommandResponse>;
  const refusal = Object.assign(new Encoded([Buffer.from(CommandResponse.encode(plain))]), plain);
  refusals.set(type, refusal);
  return refusal;
}
