// Sends snapshots to another store in chunks, interleaved with other messages. Those messages then
// need not wait for an entire region, and no frame has to hold one.

import type { Draft } from "../../proto/codec.ts";
import {
  type GroupMessage,
  type MessageFrame,
  Replication,
  type SnapshotPiece,
} from "../../proto/replicationpb.ts";
import type { RpcConnection } from "../../rpc/client.ts";
import { type Envelope, messageFromWire, messageToWire } from "../message-form.ts";
import type { TableChunk } from "./table-sender.ts";
import type { ReceiveTables } from "./table-stream.ts";

export const pieceBytes = 1024 * 1024;
const nothing = Buffer.alloc(0);

export function isLarge({ message: { snapshot } }: Envelope): boolean {
  return snapshot !== null && snapshot.data.length > pieceBytes;
}

/** Sends one snapshot at a time. */
export class SnapshotSender {
  #waiting: Envelope[] = [];
  #sentBytes = 0;

  get isIdle(): boolean {
    return this.#waiting.length === 0;
  }

  /** Queues a snapshot, replacing an older one for the same peer that has not started. */
  add(envelope: Envelope): void {
    const { group, message } = envelope;
    const at = this.#waiting.findIndex((one, index) => {
      const isInProgress = index === 0 && this.#sentBytes > 0;
      return !isInProgress && one.group === group && one.message.to === message.to;
    });
    if (at < 0) this.#waiting.push(envelope);
    else this.#waiting[at] = envelope;
  }

  next(): Draft<SnapshotPiece> | null {
    const [envelope] = this.#waiting;
    const snapshot = envelope?.message.snapshot ?? null;
    if (envelope === undefined || snapshot === null) return null;
    const from = this.#sentBytes;
    const data = snapshot.data.subarray(from, from + pieceBytes);
    const isLast = from + data.length === snapshot.data.length;
    this.#sentBytes = isLast ? 0 : from + data.length;
    if (isLast) this.#waiting.shift();
    return { head: from === 0 ? messageToWire(withData(envelope, nothing)) : null, data, isLast };
  }

  /** Call when the stream breaks. Removes and returns the snapshots that were not fully sent. */
  giveUp(): readonly Envelope[] {
    this.#sentBytes = 0;
    return this.#waiting.splice(0);
  }
}

/** Reassembles the snapshots of one stream, for a node that has no table files. */
export class SnapshotTaker {
  #head: GroupMessage | null = null;
  #pieces: Buffer[] = [];

  /** Returns the complete message with the last chunk, and null before that. */
  take({ data, head, isLast }: SnapshotPiece): Envelope | null {
    if (head !== null) {
      this.#head = head;
      this.#pieces = [];
    }
    // Copy the bytes, which are a view of a frame.
    this.#pieces.push(Buffer.from(data));
    if (!isLast || this.#head === null) return null;
    const envelope = messageFromWire(this.#head);
    const whole = Buffer.concat(this.#pieces.splice(0));
    this.#head = null;
    return envelope?.message.snapshot ? withData(envelope, whole) : null;
  }
}

/** Like `sendTables`, for the chunks of one write batch. Every release understands this stream. */
export async function sendPieces(
  connection: RpcConnection,
  envelope: Envelope,
  chunks: AsyncIterable<TableChunk>,
  signal: AbortSignal,
): Promise<void> {
  async function* frames(): AsyncGenerator<Draft<MessageFrame>> {
    let head: Draft<GroupMessage> | null = messageToWire(withData(envelope, nothing));
    for await (const chunk of chunks) {
      const data = chunk.type === "data" ? chunk.data : nothing;
      yield { piece: { head, data, isLast: chunk.type === "end-of-snapshot" } };
      head = null;
    }
  }
  try {
    for await (const _ of connection.client(Replication).Deliver(frames(), { signal }));
  } finally {
    connection.close();
  }
}

/**
 * Passes on each snapshot of a stream piece by piece, and skips the rest of one that is refused. The
 * message that `receive` gets has the first piece as its data.
 */
export async function streamPieces(
  pieces: AsyncIterator<SnapshotPiece>,
  receive: ReceiveTables,
): Promise<void> {
  for (let first = await pieces.next(); first.done !== true; first = await pieces.next()) {
    const start = first.value;
    const envelope = start.head && messageFromWire(start.head);
    if (!envelope?.message.snapshot) continue;
    // The stream also carries Raft's other messages, which must not wait for the ingestion.
    await new Promise<void>((resolve, reject) => {
      async function* chunks(): AsyncGenerator<TableChunk> {
        for (let piece = start; ; ) {
          yield { type: "data", data: piece.data };
          if (piece.isLast) break;
          const read = await pieces.next();
          if (read.done === true || read.value.head !== null) return;
          piece = read.value;
        }
        resolve();
        yield { type: "end-of-snapshot", checksum: 0 };
      }
      receive(withData(envelope, start.data), chunks()).then(resolve, reject);
    });
  }
}

function withData(envelope: Envelope, data: Uint8Array): Envelope {
  const { message } = envelope;
  const snapshot = message.snapshot && { ...message.snapshot, data };
  return { ...envelope, message: { ...message, snapshot } };
}
