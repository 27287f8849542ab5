// Sends the rows of a large snapshot as table files, on a stream of their own. Each file is written just
// before it is sent and removed just after, so a transfer needs the space of one file, and the memory of a
// few chunks, whatever the size of its region. Until every node can receive files, the stream carries one
// write batch instead (batch-stream.ts).

import { crc32 } from "node:zlib";
import { assert, type Env, errorMessage, IoError } from "@sampan/env";
import { RateLimiter, sleepUnlessAborted, unlessAborted } from "@sampan/env/async";
import type { Message } from "@sampan/raft";
import type { Engine, EngineSnapshot, StagedTable, TableFiles } from "../../engine/engine.ts";
import { boundsOf, encodeTable } from "../../engine/tables/tables.ts";
import type { GroupId } from "../group-records.ts";
import { encodeRows, inlineBytesDefault, type SnapshotRows } from "./batch-stream.ts";

/** Each file is its `data` chunks and an `end-of-table`. */
export type TableChunk =
  | { readonly type: "data"; readonly data: Uint8Array }
  /** The CRC-32 covers the data and description of this file and of all before it. */
  | { readonly type: "end-of-table"; readonly table: Uint8Array; readonly checksum: number }
  | { readonly type: "end-of-snapshot"; readonly checksum: number };

/** Resolves once the receiver has taken the snapshot. It may fail with any error. */
export type SendTables<To, Head> = (
  to: To,
  head: Head,
  chunks: AsyncIterable<TableChunk>,
  signal: AbortSignal,
) => Promise<void>;

export interface TableLimits {
  /** A column family with more rows than fit in this is sent as files. */
  readonly inlineBytesMax?: number;
  /** The limit for all transfers of a node together. By default there is none. */
  readonly bytesPerSecond?: number;
}

export interface TableSenderDeps {
  readonly files: TableFiles;
  /** Returns true if every node can receive table files. */
  readonly isEnabled: () => boolean;
  readonly send: SendTables<GroupId, Message>;
  /** If absent, a snapshot is held in memory until every node can receive table files. */
  readonly batches?: BatchTransport | undefined;
}

export interface BatchTransport {
  readonly data: Pick<Engine, "iterate">;
  /** The `data` chunks together replace the data of the message's snapshot. */
  readonly send: SendTables<GroupId, Message>;
}

/** The rows that a snapshot's message leaves out. */
export interface TableSource extends SnapshotRows {
  /** The number of these rows, if they must be sent as one write batch. */
  readonly batchRows?: number;
}

interface Transfer {
  readonly message: Message;
  readonly source: TableSource;
  readonly stop: AbortController;
  checksum: number;
  /** When the stream was given the chunk that it has not sent yet. */
  blockedSinceMs: number;
}

/** At this limit, no further large snapshot is created. Raft asks again with each heartbeat. */
const sourcesMax = 4;
/** An earlier release keeps several copies of each snapshot that it receives. */
const batchSourcesMax = 1;
const watchMs = 500;
const blockedMsMax = 30_000;

export class TableSender {
  readonly #env: Env;
  readonly #deps: TableSenderDeps;
  readonly #inlineBytesMax: number;
  readonly #limiter: RateLimiter;
  readonly #sources = new Set<EngineSnapshot>();

  constructor(env: Env, deps: TableSenderDeps, limits: TableLimits) {
    this.#env = env;
    this.#deps = deps;
    this.#inlineBytesMax = limits.inlineBytesMax ?? inlineBytesDefault;
    this.#limiter = new RateLimiter(env.clock, limits.bytesPerSecond ?? null);
  }

  /** Null while all rows must be in the snapshot's message. */
  get inlineBytesMax(): number | null {
    return this.sendsBatches || this.#deps.isEnabled() ? this.#inlineBytesMax : null;
  }

  get sendsBatches(): boolean {
    return this.#deps.batches !== undefined && !this.#deps.isEnabled();
  }

  get hasRoom(): boolean {
    return this.#sources.size < (this.sendsBatches ? batchSourcesMax : sourcesMax);
  }

  /** Takes over the source's view, until `send` ends or `release` is called. */
  hold(source: TableSource): void {
    this.#sources.add(source.view);
  }

  release(source: TableSource): void {
    this.#sources.delete(source.view);
    source.view.release();
  }

  /** Returns whether the snapshot has arrived. The transfer ends early once it is not wanted. */
  async send(
    group: GroupId,
    message: Message,
    source: TableSource,
    isWanted: () => boolean,
  ): Promise<boolean> {
    const stop = new AbortController();
    const blockedSinceMs = this.#env.clock.monotonic();
    const transfer = { message, source, stop, checksum: 0, blockedSinceMs };
    const { send } = source.batchRows === undefined ? this.#deps : this.#batches;
    const chunks = this.#timed(transfer);
    void this.#watch(transfer, isWanted);
    try {
      await unlessAborted(send(group, message, chunks, stop.signal), stop.signal);
      return true;
    } catch (error) {
      if (isWanted()) {
        const fields = {
          group,
          peer: message.to,
          error: errorMessage(stop.signal.reason ?? error),
        };
        this.#env.log.warn("cannot send a Raft snapshot; it will be sent again", fields);
      }
      return false;
    } finally {
      stop.abort();
      // This waits for a file that is being written from the view, and removes it.
      await chunks.return();
      this.release(source);
    }
  }

  get #batches(): BatchTransport {
    assert(this.#deps.batches !== undefined, "this node cannot send a snapshot as a batch");
    return this.#deps.batches;
  }

  async #watch(transfer: Transfer, isWanted: () => boolean): Promise<void> {
    const { clock } = this.#env;
    const { stop } = transfer;
    while (await sleepUnlessAborted(clock, watchMs, stop.signal)) {
      if (!isWanted()) stop.abort();
      else if (clock.monotonic() - transfer.blockedSinceMs > blockedMsMax) {
        stop.abort(
          new IoError("io", `the receiver has taken nothing for ${blockedMsMax / 1000} s`),
        );
      }
    }
  }

  async *#timed(transfer: Transfer): AsyncGenerator<TableChunk, void> {
    transfer.blockedSinceMs = Infinity;
    try {
      const { batchRows } = transfer.source;
      const chunks =
        batchRows === undefined ? this.#chunks(transfer) : this.#batchChunks(transfer, batchRows);
      for await (const chunk of chunks) {
        transfer.blockedSinceMs = this.#env.clock.monotonic();
        yield chunk;
        if (chunk.type !== "end-of-snapshot") transfer.blockedSinceMs = Infinity;
      }
    } catch (error) {
      // The transport would report only that the stream was cancelled.
      transfer.stop.abort(error);
    }
  }

  async *#batchChunks(
    { message, source, stop }: Transfer,
    count: number,
  ): AsyncGenerator<TableChunk> {
    assert(message.snapshot !== null, "the message has no snapshot");
    const deps = { clock: this.#env.clock, data: this.#batches.data };
    const pieces = encodeRows(deps, message.snapshot.data, { count, source });
    for await (const data of pieces) {
      // The first piece must hold the region's record, so the pieces are not divided.
      this.#limiter.spend(data.length);
      const debtMs = this.#limiter.debtMs();
      if (debtMs > 0) await deps.clock.sleep(Math.ceil(debtMs), stop.signal);
      yield { type: "data", data };
    }
    yield { type: "end-of-snapshot", checksum: 0 };
  }

  async *#chunks(transfer: Transfer): AsyncGenerator<TableChunk> {
    const { files } = this.#deps;
    const { families, range, view } = transfer.source;
    for (const family of families) {
      for (let lower = range.lower; ; ) {
        const table = await files.export(family, { lower, upper: range.upper }, view);
        if (table === null) break;
        try {
          yield* this.#chunksOf(table, transfer);
        } finally {
          await files.remove(table.file);
        }
        lower = boundsOf(table).upper;
      }
    }
    yield { type: "end-of-snapshot", checksum: transfer.checksum };
  }

  async *#chunksOf(table: StagedTable, transfer: Transfer): AsyncGenerator<TableChunk> {
    const content = this.#deps.files.read(table.file);
    for await (const data of this.#limiter.throttle(content, transfer.stop.signal)) {
      transfer.checksum = crc32(data, transfer.checksum);
      yield { type: "data", data };
    }
    const description = encodeTable(table);
    transfer.checksum = crc32(description, transfer.checksum);
    yield { type: "end-of-table", table: description, checksum: transfer.checksum };
  }
}
