// The columns of the heat map. Each span is a ring of slots, and each slot holds one compressed column,
// in memory as in its record. A column stores its index, so an old one in a slot is a gap.

import { deflateSync, inflateSync } from "node:zlib";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { HeatSpan } from "../../health/activity-replies.ts";
import { heatPrefix, readRecords, recordKey } from "../records.ts";
import { addHeat, figureCount, type Heat, noHeat } from "./heat.core.ts";

export const heatSpans = {
  hour: { stepMs: 60_000, columns: 60, firstSlot: 0 },
  day: { stepMs: 900_000, columns: 96, firstSlot: 60 },
} as const satisfies Record<HeatSpan, object>;

export const rangesMax = 128;
/** A column with long keys gets fewer ranges. All columns together are therefore below 1 MB. */
export const columnBytesMax = 6 * 1024;
const inflatedBytesMax = 1024 * 1024;
const digits = 5;

/** The sum of some samples. */
export interface Column extends Heat {
  /** The number of the span's steps since 1970. */
  readonly index: number;
  readonly samples: number;
}

export class HeatColumns {
  readonly #engine: Engine;
  readonly #slots = new Map<number, Buffer>();
  readonly #unsaved = new Set<number>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns null for a gap. */
  get(span: HeatSpan, index: number): Column | null {
    const bytes = this.#slots.get(slotOf(span, index));
    const column = bytes === undefined ? null : decode(bytes);
    return column?.index === index ? column : null;
  }

  add(nowMs: number, sample: Heat): void {
    for (const span of ["hour", "day"] as const) {
      const index = Math.floor(nowMs / heatSpans[span].stepMs);
      const before = this.get(span, index) ?? { ...noHeat, samples: 0 };
      const samples = before.samples + 1;
      let bytes: Buffer;
      let ranges = rangesMax;
      do {
        bytes = encode({ ...addHeat(before, sample, ranges), index, samples });
        ranges /= 2;
      } while (bytes.length > columnBytesMax);
      this.#slots.set(slotOf(span, index), bytes);
      this.#unsaved.add(slotOf(span, index));
    }
  }

  /** Call this before `add`. */
  async load(): Promise<void> {
    for (const { key, value } of await readRecords(this.#engine, heatPrefix)) {
      this.#slots.set(Number(key.readBigUInt64BE(heatPrefix.length)), value);
    }
  }

  /** Writes the columns that have changed. After a failure they stay only in memory. */
  async save(): Promise<void> {
    const batch = createWriteBatch();
    for (const [slot, bytes] of this.#slots) {
      if (this.#unsaved.delete(slot)) batch.put("raft", recordKey(heatPrefix, BigInt(slot)), bytes);
    }
    if (batch.count > 0) await this.#engine.write(batch, { sync: false });
  }
}

function slotOf(span: HeatSpan, index: number): number {
  const { columns, firstSlot } = heatSpans[span];
  return firstSlot + (Math.abs(index) % columns);
}

function encode({ values, ...column }: Column): Buffer {
  const rounded = Array.from(values, (value) => Number(value.toPrecision(digits)));
  const deflated = deflateSync(JSON.stringify({ ...column, values: rounded }));
  // The result is a view of a 16 KB buffer, which it would keep alive.
  return Buffer.from(new Uint8Array(deflated).buffer);
}

/** Returns null if the record is damaged, or has another format. */
function decode(bytes: Buffer): Column | null {
  try {
    const column = JSON.parse(`${inflateSync(bytes, { maxOutputLength: inflatedBytesMax })}`);
    const { axis, samples, values } = column;
    const isValid =
      samples > 0 &&
      values.length === axis.length * figureCount &&
      values.every(Number.isFinite) &&
      axis.every((key: unknown) => typeof key === "string");
    return isValid ? column : null;
  } catch {
    return null;
  }
}
