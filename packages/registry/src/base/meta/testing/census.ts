// Counts what a registry stores, by kind, for the simulation of growth.

import type { Store } from "@sampan/kv/txn";
import { tableFiles, tableOf } from "../../../operation/tables.ts";
import type { Line } from "../../../recovery/journal/format.ts";
import { readFile } from "../../../recovery/journal/reader.ts";
import type { BlobStore } from "../../blobs/blobs.ts";
import { readEntry } from "../../events/log.ts";
import { eventTermRows, loggedEvents } from "../../events/tables.ts";
import { withSnapshot } from "../snapshot.ts";
import { entriesOf } from "./invariants.ts";

export { createSession } from "../../../access/logins/sessions.store.ts";
export { logPulls } from "../../../content/pulls/pulls.store.ts";
export { fillLimits, tagInFullBucket } from "./limits.ts";

export type Census = ReadonlyMap<string, { readonly records: number; readonly bytes: number }>;

/** A kind is named after the export of its table. */
const tableNames = new Map<unknown, string>(
  tableFiles
    .flatMap((area) => Object.values<object>(area))
    .flatMap((file) => Object.entries(file).map(([name, value]) => [value, name] as const)),
);

export async function takeCensus({
  store,
  blobs,
}: {
  readonly store: Store;
  readonly blobs: BlobStore;
}): Promise<Census> {
  const census = new Map<string, { records: number; bytes: number }>();
  const add = (kind: string, bytes: number, records = 1) => {
    const sum = census.get(kind) ?? { records: 0, bytes: 0 };
    census.set(kind, { records: sum.records + records, bytes: sum.bytes + bytes });
  };
  // An event's keys in the index sort after it, and count as part of it.
  const eventKinds = new Map<number, string>();
  for (const { key, value } of await withSnapshot(store, (reader) => entriesOf(reader, "S"))) {
    const [table, bytes] = [tableOf(key), key.length + value.length];
    const kind = tableNames.get(table) ?? "unknown keys";
    if (table === loggedEvents) {
      const { seq, type } = readEntry(key, value);
      const eventKind = type === "artifact.pulled" ? "audit pulls" : "audit entries";
      eventKinds.set(seq, eventKind);
      add(eventKind, bytes);
    } else if (table === eventTermRows) {
      add(eventKinds.get(eventTermRows.idOf(key).seq) ?? kind, bytes, 0);
    } else add(kind, bytes);
  }
  for (const location of await blobs.list(null, 100_000))
    add("blobs", (await blobs.stat(location))?.bytes ?? 0);
  const { sideFiles } = blobs;
  for (const folder of ["epochs", "journal", "numbers"] as const) {
    for (const name of await sideFiles.list(folder)) {
      add(`files ${folder}`, name.length + ((await sideFiles.read(folder, name))?.length ?? 0));
      if (folder !== "journal") continue;
      for (const row of await readFile<Partial<Line>>({ sideFiles, onFault: () => {} }, name)) {
        if (row.entry?.type === "deletion" && row.entry.holds === undefined)
          add("journal deletions, unpacked", JSON.stringify(row).length);
      }
    }
  }
  return census;
}
