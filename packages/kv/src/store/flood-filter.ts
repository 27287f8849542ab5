// hot path
// Keeps the excess of a BatchCommands stream encoded (ADR 0054). Decoding and queueing a request cost a
// third as much as committing it. So this reads only the fields that select a lane, and if that lane has a
// backlog, the request waits there in a bundle with its neighbours.

import type { Draft } from "../proto/codec.ts";
import { Encoded } from "../proto/encoded.ts";
import type { WireReader } from "../proto/reader.ts";
import { CommandResponse } from "../proto/tikvpb.ts";
import type { Refusal } from "../rpc/overload-meter.ts";
import type { Bundle, RequestQueue } from "../rpc/request-queue.ts";
import { commandTable } from "./commands.ts";
import { bytesTag, type EncodedRequests, varintTag } from "./encoded-requests.ts";
import { refuse, releasesNoLock, skippedRollback } from "./queued-work.ts";
import type { TxnScheduler } from "./transactional/txn-scheduler.ts";

/** The commands of which a stream may have thousands open, with their numbers in tikvpb.ts. */
const frequent = [
  [1, "get"],
  [3, "prewrite"],
  [13, "rawGet"],
  [15, "rawPut"],
  [16, "rawBatchPut"],
  [22, "coprocessor"],
  [23, "pessimisticLock"],
] as const;
type Name = (typeof frequent)[number][1];

const commands = new Map(
  frequent.map(([field, name]) => [
    bytesTag(field),
    { name, isWrite: commandTable[name].queuesAs === "write" },
  ]),
);
const rollbackTag = bytesTag(8);
/** Fields of the messages in kvrpcpb.ts. */
const contextTag = bytesTag(1);
const regionIdTag = varintTag(1);
const forUpdateTsTag = varintTag(9);
const rollbackKeyTag = bytesTag(3);

/** A bundle's requests start together, so it is closed at either limit. A larger request joins none. */
const bundleCountMax = 32;
const bundleBytesMax = 32 * 1024;

export interface FloodDeps {
  readonly queue: RequestQueue;
  readonly scheduler: TxnScheduler;
}

interface Stream {
  /** Handles requests until the stream is full, and returns the index of the first one that is left. */
  serve(requests: EncodedRequests, from: number): number;
  respond(id: bigint, response: Draft<CommandResponse>): void;
}

/** A bundle that is being filled. */
interface Gathered {
  readonly requests: EncodedRequests;
  readonly group: number | null;
  readonly indexes: number[];
  readonly names: Name[];
  bytes: number;
}

export class FloodFilter {
  readonly #deps: FloodDeps;
  readonly #stream: Stream;
  readonly #gathered = new Map<number | null, Gathered>();
  #waitingBundles = 0;
  #hasBlockedBundle = false;

  constructor(deps: FloodDeps, stream: Stream) {
    this.#deps = deps;
    this.#stream = stream;
  }

  get hasWaiting(): boolean {
    return this.#waitingBundles > 0;
  }

  /** Takes requests from `from` on, and returns the index of the first that the stream must handle now. */
  takeExcess(requests: EncodedRequests, from: number): number {
    const { queue } = this.#deps;
    if (!queue.hasBacklog) return from;
    const { isOverloaded } = queue.meter;
    const { reader } = requests;
    let index = from;
    for (; index < requests.count; index++) {
      const limit = requests.seek(index);
      if (reader.offset === limit) break;
      const tag = reader.varint32();
      const isTaken =
        tag === rollbackTag
          ? isOverloaded && this.#skipRollback(requests, index, limit)
          : this.#gather(requests, index, tag, limit);
      if (!isTaken) break;
    }
    requests.check();
    return index;
  }

  /** Queues the requests that were taken. Call this before passing other frames. */
  flush(): void {
    if (this.#gathered.size === 0) return;
    for (const gathered of this.#gathered.values()) this.#submit(gathered);
  }

  /** Call this when the stream has room for more responses. */
  resume(): void {
    if (!this.#hasBlockedBundle) return;
    this.#hasBlockedBundle = false;
    this.#deps.queue.retryBundles();
  }

  #skipRollback(requests: EncodedRequests, index: number, limit: number): boolean {
    const { reader } = requests;
    const end = reader.end(limit);
    if (end - reader.offset > bundleBytesMax) return false;
    const keys: Uint8Array[] = [];
    while (findField(reader, rollbackKeyTag, end)) keys.push(reader.view(reader.end(end)));
    if (!releasesNoLock(this.#deps.scheduler, keys)) return false;
    this.#stream.respond(requests.id(index), responseOf("batchRollback", "wait"));
    return true;
  }

  #gather(requests: EncodedRequests, index: number, tag: number, limit: number): boolean {
    const command = commands.get(tag);
    if (command === undefined) return false;
    const { reader } = requests;
    const end = reader.end(limit);
    const start = reader.offset;
    if (limit - start > bundleBytesMax) return false;
    // A pessimistic prewrite goes before new work.
    if (command.name === "prewrite" && findField(reader, forUpdateTsTag, end)) return false;
    reader.offset = start;
    const group = command.isWrite ? readRegionId(reader, end) : null;
    let gathered = this.#gathered.get(group);
    if (gathered === undefined) {
      if (!this.#deps.queue.hasBacklogIn(group)) return false;
      gathered = { requests, group, indexes: [], names: [], bytes: 0 };
      this.#gathered.set(group, gathered);
    }
    gathered.indexes.push(index);
    gathered.names.push(command.name);
    gathered.bytes += limit - start;
    if (gathered.indexes.length >= bundleCountMax || gathered.bytes >= bundleBytesMax)
      this.#submit(gathered);
    return true;
  }

  #submit(gathered: Gathered): void {
    const { group, names, bytes } = gathered;
    const requests = gathered.requests.copy(gathered.indexes);
    let next = 0;
    const bundle: Bundle = {
      group,
      count: requests.count,
      bytes,
      open: () => {
        next = this.#stream.serve(requests, next);
        if (next < requests.count) this.#hasBlockedBundle = true;
        else this.#waitingBundles -= 1;
        return requests.count - next;
      },
      refuse: (refusal) => {
        this.#waitingBundles -= 1;
        names.forEach((name, at) => {
          if (at >= next) this.#stream.respond(requests.id(at), responseOf(name, refusal));
        });
      },
    };
    this.#gathered.delete(group);
    this.#waitingBundles += 1;
    this.#deps.queue.submitBundle(bundle);
  }
}

/** Moves the reader to the value of the next field with this tag. Returns false if there is none. */
function findField(reader: WireReader, wanted: number, end: number): boolean {
  while (reader.offset < end) {
    const tag = reader.varint32();
    if (tag === wanted) return true;
    reader.skip(tag, end);
  }
  return false;
}

function readRegionId(reader: WireReader, end: number): number {
  const isSet =
    findField(reader, contextTag, end) && findField(reader, regionIdTag, reader.end(end));
  return isSet ? Number(reader.uint64()) : 0;
}

const responses = new Map<Refusal, Map<string, Draft<CommandResponse>>>();

/** Each response is encoded once. */
function responseOf(type: Name | "batchRollback", refusal: Refusal): Draft<CommandResponse> {
  const known = responses.get(refusal)?.get(type);
  if (known !== undefined) return known;
  const value = type === "batchRollback" ? skippedRollback : refuse(refusal);
  const plain = { type, value } as Draft<CommandResponse>;
  const response = Object.assign(new Encoded([Buffer.from(CommandResponse.encode(plain))]), plain);
  responses.set(refusal, new Map(responses.get(refusal)).set(type, response));
  return response;
}
