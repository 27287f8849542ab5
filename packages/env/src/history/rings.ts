// Holds all points of a history in one buffer of a fixed size, and converts it to and from a file.
//
//   file = CRC-32 of the rest · JSON header · newline · slots of the hour, the day and the month
//   slot = index (u32) · sum and weight (f32) for each series in the header's order

import { crc32 } from "node:zlib";
import { tryParseJsonObject } from "../parse/json.ts";
import {
  addCells,
  type Cell,
  type Points,
  type Span,
  slotOf,
  spanNames,
  spans,
} from "./points.core.ts";

const format = 1;
const firstSlots = { hour: 0, day: spans.hour.points, month: spans.hour.points + spans.day.points };
const slotCount = firstSlots.month + spans.month.points;

export class Rings implements Points {
  readonly #names: readonly string[];
  readonly #slotBytes: number;
  readonly #slots: Buffer;

  constructor(
    names: readonly string[],
    slots: Buffer = Buffer.alloc(slotCount * slotBytesOf(names)),
  ) {
    this.#names = names;
    this.#slotBytes = slotBytesOf(names);
    this.#slots = slots;
  }

  /** Returns null if the bytes are damaged or have another format. */
  static decode(bytes: Uint8Array): Rings | null {
    const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const newline = file.indexOf("\n", 4);
    if (newline < 0 || file.readUInt32LE(0) !== crc32(file.subarray(4))) return null;
    const header = tryParseJsonObject(file.toString("utf8", 4, newline));
    const names = header?.["names"];
    if (header?.["format"] !== format || !Array.isArray(names)) return null;
    const slots = file.subarray(newline + 1);
    return slots.length === slotCount * slotBytesOf(names) ? new Rings(names, slots) : null;
  }

  encode(): Uint8Array {
    const header = Buffer.from(`${JSON.stringify({ format, names: this.#names })}\n`);
    const file = Buffer.concat([Buffer.alloc(4), header, this.#slots]);
    file.writeUInt32LE(crc32(file.subarray(4)));
    return file;
  }

  get(span: Span, index: number): Record<string, Cell> {
    const cells: Record<string, Cell> = {};
    if (!isStorable(index)) return cells;
    const start = this.#startOf(span, index);
    if (this.#slots.readUInt32LE(start) !== index) return cells;
    for (const [at, name] of this.#names.entries()) {
      const weight = this.#slots.readFloatLE(start + 8 + at * 8);
      if (weight > 0) cells[name] = [this.#slots.readFloatLE(start + 4 + at * 8), weight];
    }
    return cells;
  }

  set(span: Span, index: number, cells: Readonly<Record<string, Cell>>): void {
    if (!isStorable(index)) return;
    let offset = this.#slots.writeUInt32LE(index, this.#startOf(span, index));
    for (const name of this.#names) {
      for (const part of cells[name] ?? [0, 0]) offset = this.#slots.writeFloatLE(part, offset);
    }
  }

  /** Adds the points of an earlier run, except where a slot already holds another point. */
  addEarlier(earlier: Rings): void {
    for (const span of spanNames) {
      for (let slot = 0; slot < spans[span].points; slot++) {
        const index = earlier.#indexIn(span, slot);
        if (![0, index].includes(this.#indexIn(span, slot))) continue;
        this.set(span, index, addCells(this.get(span, index), earlier.get(span, index)));
      }
    }
  }

  #indexIn(span: Span, slot: number): number {
    return this.#slots.readUInt32LE(this.#startOf(span, slot));
  }

  #startOf(span: Span, index: number): number {
    return (firstSlots[span] + slotOf(span, index)) * this.#slotBytes;
  }
}

const slotBytesOf = (names: readonly unknown[]): number => 4 + names.length * 8;

/** The index 0 marks an empty slot. Only a wrong clock gives an index outside this range. */
const isStorable = (index: number): boolean => index > 0 && index < 2 ** 32;
