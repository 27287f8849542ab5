// The log of one run. Lines are buffered in pieces, which lease renewals write to the store. A
// piece is rewritten under the same key while it grows, so a repeated write is harmless.

import type { Clock } from "@sampan/env";
import type { LogPiece } from "./records.store.ts";

/** UTF-16 units; a piece may be three times as many bytes. */
export const pieceCharsMax = 16 * 1024;
const lineCharsMax = 2 * 1024;
/** If the store accepts no writes, the oldest pieces beyond this number are dropped. */
const heldPiecesMax = 16;

interface HeldPiece {
  readonly number: number;
  text: string;
  isSaved: boolean;
}

export function logLine(nowMs: number, level: string, message: string): string {
  return `${new Date(nowMs).toISOString()} [${level}] ${message.slice(0, lineCharsMax)}\n`;
}

export class JobLog {
  readonly #clock: Clock;
  #next: number;
  #held: HeldPiece[] = [];

  constructor(clock: Clock, firstPiece: number) {
    this.#clock = clock;
    this.#next = firstPiece;
  }

  info(message: string): void {
    this.#add("INFO", message);
  }

  warn(message: string): void {
    this.#add("WARNING", message);
  }

  error(message: string): void {
    this.#add("ERROR", message);
  }

  /** Returns the pieces that have not been written to the store. */
  unsaved(): LogPiece[] {
    return this.#held
      .filter((piece) => !piece.isSaved)
      .map(({ number, text }) => ({ number, text }));
  }

  saved(pieces: readonly LogPiece[]): void {
    for (const { number, text } of pieces) {
      const held = this.#held.find((piece) => piece.number === number);
      if (held?.text === text) held.isSaved = true;
    }
    const last = this.#held.at(-1);
    this.#held = this.#held.filter((piece) => piece === last || !piece.isSaved);
  }

  #add(level: string, message: string): void {
    const line = logLine(this.#clock.now(), level, message);
    const last = this.#held.at(-1);
    if (last !== undefined && last.text.length + line.length <= pieceCharsMax) {
      last.text += line;
      last.isSaved = false;
      return;
    }
    this.#held.push({ number: this.#next, text: line, isSaved: false });
    this.#next += 1;
    if (this.#held.length > heldPiecesMax) this.#held.shift();
  }
}
