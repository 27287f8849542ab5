// The commands of the MVCC scenario scripts. Each action's changes are applied and printed.
//
//   prewrite  key= [value=|bytes=] [type=delete|lock] start= primary= [ttl=] [size=] [min-commit=]
//             [for-update= [check=lock|none|conflict] [expected=] [retry]]
//             [max-ts= [secondaries=KEY,…] [max-commit=]]      with max-ts: async commit
//   lock      key= start= primary= for-update= [ttl=] [min-commit=] [insert]
//             [read=existence|value] [only-if-exists] [allow-conflict]
//   pessimistic-rollback  key= start= for-update=
//   flush     key= [value=|bytes=] [type=delete|lock] start= primary= generation= [ttl=] [insert]
//   flashback key= to= start= commit=
//   commit    key= start= commit=
//   rollback  key= start= [protect]
//   one-phase start= commit=            lines: put KEY=VALUE, put KEY bytes=N, delete KEY, lock KEY
//   get       key= at= [keys-only]
//   scan      at= [from=] [to=] [limit=] [reverse] [keys-only] [steps]
//   gc        at=
//   versions  key= from= to= step=      one put per timestamp, with start_ts one lower
//   locks     key= from= to= step=      like versions, with lock records
//   plant-write, plant-lock, plant-bytes   rows that other programs may have written
//   rows                                lists all rows
//
// The commands of mvcc-resolving.ts are available too.

import { acquirePessimisticLock } from "../actions/acquire-pessimistic-lock.ts";
import { blocksRead } from "../actions/check-lock.ts";
import { commit } from "../actions/commit.ts";
import { flashback } from "../actions/flashback.ts";
import { flush } from "../actions/flush.ts";
import { onePhaseCommit } from "../actions/one-phase.ts";
import { pessimisticRollback } from "../actions/pessimistic-rollback.ts";
import { type PrewriteStatus, prewrite } from "../actions/prewrite.ts";
import { rollback } from "../actions/rollback.ts";
import { dataKey, dataRange, decodeDataKey, versionKey } from "../data-key.ts";
import { type LockType, newLock } from "../lock-record.ts";
import { type MvccFamily, putLock, putValue, putWrite } from "../modify.ts";
import type { Timestamp } from "../timestamp.ts";
import type { VisibleRow } from "../visible-row.ts";
import { newRollback, newWrite, type WriteType } from "../write-record.ts";
import { answer, apply, settle } from "./mvcc-answer.ts";
import {
  asyncCommitOf,
  bytesOf,
  mutationLine,
  mutationOf,
  numberOf,
  pessimisticLockOf,
  pessimisticPrewriteOf,
  timeOf,
} from "./mvcc-arguments.ts";
import { resolveCommands } from "./mvcc-resolving.ts";
import { collect, getRow, rowsBetween, scanRows, valueOfRow } from "./mvcc-shell.ts";
import { MvccTables } from "./mvcc-tables.ts";
import { renderBytes, renderError, renderLock, renderRow } from "./mvcc-text.ts";
import type { Command } from "./scenario.ts";

type Run = (tables: MvccTables, command: Command) => readonly string[];

/** Returns a function that runs commands against new, empty tables. */
export function createMvccWorld(): (command: Command) => readonly string[] {
  const tables = new MvccTables();
  return (command) => {
    const run = commands[command.name];
    if (run === undefined) throw new Error(`unknown command ${command.name}`);
    return run(tables, command);
  };
}

const commands: Readonly<Record<string, Run>> = {
  ...resolveCommands,
  prewrite: runPrewrite,
  lock: runLock,
  flush: runFlush,
  flashback: runFlashback,
  "pessimistic-rollback": (tables, command) =>
    apply(
      tables,
      pessimisticRollback(tables, bytesOf(command, "key"), {
        startTs: timeOf(command, "start"),
        forUpdateTs: timeOf(command, "for-update"),
      }),
    ),
  commit: (tables, command) =>
    settle(tables, commit(tables, bytesOf(command, "key"), times(command))),
  rollback: (tables, command) =>
    settle(
      tables,
      rollback(tables, bytesOf(command, "key"), {
        startTs: timeOf(command, "start"),
        protect: command.arguments.has("protect"),
      }),
    ),
  "one-phase": (tables, command) =>
    settle(tables, onePhaseCommit(tables, command.input.map(mutationLine), times(command))),
  get: runGet,
  scan: runScan,
  gc: runGc,
  versions: runVersions,
  locks: runLocks,
  "plant-write": plantWrite,
  "plant-lock": plantLock,
  "plant-bytes": plantBytes,
  rows: (tables) => {
    const rows = (["lock", "write", "default"] as const).flatMap((family) =>
      tables.rows(family).map((row) => renderRow(family, row.key, row.value)),
    );
    return rows.length === 0 ? ["none"] : rows;
  },
};

function runPrewrite(tables: MvccTables, command: Command): readonly string[] {
  const asyncCommit = asyncCommitOf(command);
  const prewritten = prewrite(tables, mutationOf(command), {
    primary: bytesOf(command, "primary"),
    startTs: timeOf(command, "start"),
    ttlMs: numberOf(command, "ttl"),
    transactionSize: numberOf(command, "size"),
    minCommitTs: numberOf(command, "min-commit"),
    pessimistic: pessimisticPrewriteOf(command),
    asyncCommit,
  });
  return answer(tables, prewritten, ({ status }) =>
    asyncCommit === null ? [] : [renderPrewriteStatus(status)],
  );
}

function renderPrewriteStatus(status: PrewriteStatus): string {
  if (status.type === "locked") return "status two-phase";
  if (status.type === "committing") return `status committing from=${status.minCommitTs}`;
  return `status committed at=${status.commitTs}`;
}

function runLock(tables: MvccTables, command: Command): readonly string[] {
  const options = pessimisticLockOf(command);
  const locked = acquirePessimisticLock(tables, bytesOf(command, "key"), options);
  if (!locked.ok) return [renderError(locked.error)];
  const { modifies, row, conflictTs } = locked.value;
  const isTold = options.read !== "nothing" || conflictTs !== null;
  return [
    ...apply(tables, modifies),
    ...(conflictTs === null ? [] : [`conflict at ${conflictTs}`]),
    ...(isTold ? [row === null ? "none" : renderVisible(tables, row)] : []),
  ];
}

function runFlush(tables: MvccTables, command: Command): readonly string[] {
  const flushed = flush(tables, mutationOf(command), {
    primary: bytesOf(command, "primary"),
    startTs: timeOf(command, "start"),
    ttlMs: numberOf(command, "ttl"),
    minCommitTs: numberOf(command, "min-commit"),
    generation: numberOf(command, "generation"),
    shouldNotExist: command.arguments.has("insert"),
  });
  return settle(tables, flushed);
}

function runFlashback(tables: MvccTables, command: Command): readonly string[] {
  const key = bytesOf(command, "key");
  const options = { ...times(command), version: timeOf(command, "to") };
  const change = flashback(tables, key, options);
  if (!change.ok) return [renderError(change.error)];
  if (change.value === null) return apply(tables, []);
  const { record, valueKey } = change.value;
  const value = valueKey === null ? null : tables.get("default", valueKey);
  return apply(tables, value === null ? [record] : [putValue(key, options.startTs, value), record]);
}

function runGet(tables: MvccTables, command: Command): readonly string[] {
  const key = bytesOf(command, "key");
  const readTs = timeOf(command, "at");
  const lock = tables.lock(key);
  if (lock !== null && blocksRead(lock, key, readTs)) return [`error locked (${renderLock(lock)})`];
  const keysOnly = command.arguments.has("keys-only");
  const row = getRow(tables, key, { readTs, keysOnly });
  return [typeof row === "string" ? row : renderVisible(tables, row)];
}

function runScan(tables: MvccTables, command: Command): readonly string[] {
  const readTs = timeOf(command, "at");
  const to = command.arguments.get("to");
  const end = to === undefined ? null : Buffer.from(to, "latin1");
  const range = dataRange(bytesOf(command, "from"), end);
  const locked = rowsBetween(tables, "lock", range).flatMap(({ key: lockKey }) => {
    const key = decodeDataKey(lockKey);
    const lock = key.ok ? tables.lock(key.value) : null;
    if (!key.ok || lock === null || !blocksRead(lock, key.value, readTs)) return [];
    return [`error locked ${renderBytes(key.value)} (${renderLock(lock)})`];
  });
  if (locked.length > 0) return locked;
  const scanned = scanRows(tables, {
    ...range,
    readTs,
    reverse: command.arguments.has("reverse"),
    limit: Number(command.arguments.get("limit") ?? "1000"),
    keysOnly: command.arguments.has("keys-only"),
  });
  if (scanned === null) return ["malformed"];
  const rows = scanned.rows.map((row) => renderVisible(tables, row));
  const shown = rows.length === 0 ? ["none"] : rows;
  return command.arguments.has("steps") ? [...shown, `seeks ${scanned.seeks}`] : shown;
}

function runGc(tables: MvccTables, command: Command): readonly string[] {
  return apply(tables, collect(tables, timeOf(command, "at")));
}

function runVersions(tables: MvccTables, command: Command): readonly string[] {
  const key = bytesOf(command, "key");
  const step = numberOf(command, "step");
  const to = numberOf(command, "to");
  let count = 0;
  for (let commitTs = numberOf(command, "from"); commitTs <= to; commitTs += step) {
    const write = newWrite("put", commitTs - 1n, Buffer.from(`v${commitTs}`));
    tables.apply([putWrite(key, commitTs, write)]);
    count += 1;
  }
  return [`${count} versions`];
}

function runLocks(tables: MvccTables, command: Command): readonly string[] {
  const mutation = { type: "lock", key: bytesOf(command, "key") } as const;
  const step = numberOf(command, "step");
  const to = numberOf(command, "to");
  let count = 0;
  for (let commitTs = numberOf(command, "from"); commitTs <= to; commitTs += step) {
    const locked = onePhaseCommit(tables, [mutation], { startTs: commitTs - 1n, commitTs });
    if (!locked.ok) return [renderError(locked.error)];
    tables.apply(locked.value);
    count += 1;
  }
  return [`${count} locks`];
}

function plantWrite(tables: MvccTables, command: Command): readonly string[] {
  const type = (command.arguments.get("type") ?? "put") as WriteType;
  const startTs = timeOf(command, "start");
  const value = command.arguments.get("value");
  const write =
    type === "rollback"
      ? newRollback(startTs, command.arguments.has("protected"))
      : newWrite(type, startTs, value === undefined ? null : Buffer.from(value, "latin1"));
  const fence = command.arguments.get("fence");
  const commitTs = type === "rollback" ? startTs : timeOf(command, "commit");
  return apply(tables, [
    putWrite(bytesOf(command, "key"), commitTs, {
      ...write,
      overlappedRollback: command.arguments.has("overlapped"),
      gcFence: fence === undefined ? null : BigInt(fence),
    }),
  ]);
}

function plantLock(tables: MvccTables, command: Command): readonly string[] {
  const lock = newLock({
    type: (command.arguments.get("type") ?? "put") as LockType,
    primary: bytesOf(command, "primary"),
    startTs: timeOf(command, "start"),
    ttlMs: numberOf(command, "ttl"),
  });
  const value = command.arguments.get("value");
  const planted = {
    ...lock,
    shortValue: value === undefined ? null : Buffer.from(value, "latin1"),
    forUpdateTs: numberOf(command, "for-update"),
    minCommitTs: numberOf(command, "min-commit"),
    secondaries: command.arguments.has("secondaries") ? [] : null,
    generation: numberOf(command, "generation"),
    source: numberOf(command, "source"),
  };
  return apply(tables, [putLock(bytesOf(command, "key"), planted)]);
}

function plantBytes(tables: MvccTables, command: Command): readonly string[] {
  const family = (command.arguments.get("family") ?? "write") as MvccFamily;
  const user = bytesOf(command, "key");
  const key = command.arguments.has("at") ? versionKey(user, timeOf(command, "at")) : dataKey(user);
  const value = Buffer.from(command.arguments.get("hex") ?? "", "hex");
  tables.apply([{ type: "put", family, key, value }]);
  return ["planted"];
}

function renderVisible(tables: MvccTables, row: VisibleRow): string {
  const value = valueOfRow(tables, row);
  return `${renderBytes(row.key)} = ${value === null ? "value is missing" : renderBytes(value)}`;
}

function times(command: Command): { startTs: Timestamp; commitTs: Timestamp } {
  return { startTs: timeOf(command, "start"), commitTs: timeOf(command, "commit") };
}
