// Keeps requests of one kind off the rows of the other, in a cluster that has both. Raw keys and the
// encoded keys of transactions share one key space there, so any range can contain rows of each.

import type { Clock } from "@sampan/env";
import {
  type DataRange,
  dataKey,
  decodeDataKey,
  decodeLock,
  decodeVersionKey,
  decodeWrite,
  formOfRow,
  type KeyMode,
  timestampMax,
  versionKey,
  versionRange,
} from "../../core/index.ts";
import type { Engine, Family, WriteBatch } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { Rejected } from "../commands.ts";
import type { RegionBackend } from "../regions/region-backend.ts";
import type { RegionGuard } from "../regions/region-guard.ts";
import type { StoreMode } from "./store-mode.ts";

interface MixedRowsDeps {
  /** The local engine; its writes are not replicated. */
  readonly engine: Engine;
  readonly keyMode: StoreMode;
  readonly regions: RegionGuard;
  readonly backend: Pick<RegionBackend, "proposer">;
}

interface Row {
  readonly family: Family;
  readonly key: Buffer;
  /** The value of a row in `lock` or `write`. */
  readonly record: Buffer | null;
}

type Outcome = Promise<Rejected | null>;
export type Writer = (batch: WriteBatch) => Outcome;

/** With keys of the largest size, the deletes of a slice still fit into one Raft entry. */
const sliceRows = 256;
const forward = { reverse: false, snapshot: null };

export class MixedRows {
  readonly #clock: Clock;
  readonly #deps: MixedRowsDeps;

  constructor(clock: Clock, deps: MixedRowsDeps) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /** While this is false, requests need none of the methods below. */
  get arePossible(): boolean {
    return this.#deps.keyMode.mayBeMixed;
  }

  /** Returns why a raw request may not put or delete these keys, or null. */
  async rawRefusal(
    family: Family,
    keys: readonly Uint8Array[],
    isPut: boolean,
  ): Promise<string | null> {
    const { engine, keyMode } = this.#deps;
    if (family !== "default") {
      const isRaw = (await keyMode.current()) === "raw";
      // Deleting their records by key is how a raw cluster gets rid of transactions.
      if (isRaw && !isPut) return null;
      if (!isRaw && isPut) return `this cluster keeps transactions in the column family ${family}`;
    }
    for (const rawKey of keys) {
      const key = Buffer.concat([Buffer.from("z"), rawKey]);
      if (formOfRow(family, key, null) === "raw") continue;
      const record = family === "default" ? null : await engine.get(family, key, null);
      if (await this.#isTransactional({ family, key, record })) {
        return `the raw key ${key.toString("hex", 1)} belongs to a transaction: see \`sampan doctor --pd\``;
      }
    }
    return null;
  }

  /** Deletes the raw rows of a range within the request's region. */
  deleteRaw(context: Context | null, family: Family, range: DataRange): Outcome {
    return this.#deleteRows(family, range, this.proposer(context, "raw"), async (batch, row) => {
      if (!(await this.#isTransactional(row))) batch.delete(family, row.key);
    });
  }

  /** Deletes the transactions' rows of a range. */
  async deleteVersions(range: DataRange, write: Writer): Outcome {
    for (const family of ["lock", "write"] as const) {
      const rejected = await this.#deleteRows(family, range, write, deleteRecord);
      if (rejected !== null) return rejected;
    }
    return null;
  }

  /** Deletes by key, because a row of the other kind can be written into the range at any time. */
  async #deleteRows(
    family: Family,
    range: DataRange,
    write: Writer,
    visit: (batch: WriteBatch, row: Row) => Promise<void> | void,
  ): Outcome {
    const keysOnly = family === "default";
    const { upper } = range;
    for (let { lower } = range; lower.compare(upper) < 0; await this.#clock.sleep(0)) {
      const batch = createWriteBatch();
      const rows = this.#deps.engine.iterate(family, { ...forward, lower, upper, keysOnly });
      lower = upper;
      try {
        for (let count = 1; count <= sliceRows && (await rows.next()); count += 1) {
          const key = Buffer.from(rows.key);
          await visit(batch, { family, key, record: keysOnly ? null : rows.value });
          if (count === sliceRows) lower = Buffer.concat([key, Buffer.of(0)]);
        }
      } finally {
        rows.close();
      }
      const rejected = await write(batch);
      if (rejected !== null) return rejected;
    }
    return null;
  }

  /** Its writes are rejected once the region has changed or has had another leader. */
  proposer(context: Context | null, mode: KeyMode): Writer {
    const { backend, regions } = this.#deps;
    const othersWrote = regions.watch(context);
    return async (batch) => {
      const regionError = othersWrote() ?? regions.check(context, mode, []);
      if (regionError !== null) return { regionError };
      if (batch.count > 0) await backend.proposer.propose(context, batch);
      return null;
    };
  }

  /** A row whose form proves nothing is transactional if its user key has a lock or a version. */
  async #isTransactional(row: Row): Promise<boolean> {
    const form = formOfRow(row.family, row.key, row.record);
    if (form !== "either") return form === "transactional";
    const key = userKeyOfRow(row);
    if (key === null) return false;
    const { engine } = this.#deps;
    // The lock is read first, because a commit replaces it with a version.
    const lock = await engine.get("lock", dataKey(key), null);
    if (lock !== null && decodeLock(lock).ok) return true;
    const versions = engine.iterate("write", { ...forward, ...versionRange(key, timestampMax) });
    try {
      while (await versions.next()) if (decodeWrite(versions.value).ok) return true;
      return false;
    } finally {
      versions.close();
    }
  }
}

/** Deletes a lock or a version together with its long value, and leaves any other row. */
function deleteRecord(batch: WriteBatch, row: Row): void {
  const key = userKeyOfRow(row);
  if (key === null || row.record === null) return;
  const record = row.family === "lock" ? decodeLock(row.record) : decodeWrite(row.record);
  if (!record.ok) return;
  batch.delete(row.family, row.key);
  batch.delete("default", versionKey(key, record.value.startTs));
}

function userKeyOfRow({ family, key }: Row): Buffer | null {
  if (family === "lock") {
    const locked = decodeDataKey(key);
    return locked.ok ? locked.value : null;
  }
  const version = decodeVersionKey(key);
  return version.ok ? version.value.key : null;
}
