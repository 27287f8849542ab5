// Reads long values and locks, and reports the records that cannot be read.

import { type Clock, IoError } from "@sampan/env";
import { type DataRange, decodeDataKey, type VisibleRow } from "../../core/index.ts";
import type { EngineReader, EngineSnapshot } from "../../engine/engine.ts";
import type { KeyLock } from "./read-times.ts";
import { readLock } from "./record-reader.ts";
import { walkRows } from "./row-walk.ts";

/** Returns the row's value. A long value is read from the default CF. */
export async function rowValue(
  engine: EngineReader,
  { value, valueKey }: VisibleRow,
  snapshot: EngineSnapshot | null,
): Promise<Buffer> {
  if (valueKey === null) return value;
  const found = await engine.get("default", valueKey, snapshot);
  if (found === null) throw missingValue(valueKey);
  return found;
}

export function missingValue(valueKey: Buffer): IoError {
  return new IoError("corrupt", `the value ${hex(valueKey)} is missing`);
}

export function walkLocks(
  parts: { readonly engine: Pick<EngineReader, "iterate">; readonly clock: Clock },
  range: DataRange & { readonly reverse: boolean; readonly snapshot: EngineSnapshot | null },
  visit: (found: KeyLock) => boolean,
): Promise<void> {
  const { lower, upper, reverse, snapshot } = range;
  return walkRows(parts, { family: "lock", lower, upper, reverse, snapshot }, (iterator) => {
    const key = decodeDataKey(iterator.key);
    const lock = readLock(Buffer.from(iterator.value));
    if (!key.ok || lock === null) throw malformed(iterator.key);
    return visit({ key: key.value, lock });
  });
}

export function malformed(key: Buffer): IoError {
  return new IoError("corrupt", `the record ${hex(key)} is malformed`);
}

function hex(key: Buffer): string {
  return key.toString("hex");
}
