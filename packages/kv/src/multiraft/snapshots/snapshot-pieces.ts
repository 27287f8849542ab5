// Sends snapshots to another store in chunks, interleaved with other messages. Those messages then
// need not wait for an entire region, and no frame has to hold one.

import type { Draft } from "../../proto/codec.ts";
import type { GroupMessage, SnapshotPiece } from "../../proto/replicationpb.ts";
import { type Envelope, messageFromWire, messageToWire } from "../message-form.ts";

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
    const message = { ...envelope.message, snapshot: { ...snapshot, data: nothing } };
    return { head: from === 0 ? messageToWire({ ...envelope, message }) : null, data, isLast };
  }

  /** Call when the stream breaks. Removes and returns the snapshots that were not fully sent. */
  giveUp(): readonly Envelope[] {
    this.#sentBytes = 0;
    return this.#waiting.splice(0);
  }
}

/** Reassembles the snapshots of one stream. */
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
    const snapshot = envelope?.message.snapshot ?? null;
    const whole = Buffer.concat(this.#pieces.splice(0));
    this.#head = null;
    if (envelope === null || snapshot === null) return null;
    return {
      ...envelope,
      message: { ...envelope.message, snapshot: { ...snapshot, data: whole } },
    };
  }
}
