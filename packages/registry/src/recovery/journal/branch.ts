// Writes the files of one branch: an unbroken history of one metadata store.
//
// A run takes its number before it reads any record, and after it has read the events that it covers.
// Every run with a higher number therefore also sees those changes, whichever registry writes it.
// The name of a part is never used twice, and only the index is ever replaced.

import { type Env, IoError } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type BlobStore,
  cursors,
  findCursor,
  putCursor,
  readEpoch,
  readHead,
  withSnapshot,
} from "../../base/index.ts";
import { readBlobOwnership } from "../../content/index.ts";
import { commit } from "../target.store.ts";
import type { Row, StoredEntry } from "./entries.core.ts";
import {
  branchName,
  branchOf,
  encodeFile,
  encodeRow,
  type Header,
  indexName,
  installationFor,
  installationOf,
  partChars,
  partName,
  partsIn,
  partsOf,
  runName,
  runNumberOf,
} from "./format.ts";
import { type JournalFault, listJournal } from "./reader.ts";
import { indexOf, type JournalState, needsFill, type Run, withFillRequest } from "./state.core.ts";
import { findState, journalCursor } from "./state.store.ts";
import { journalState } from "./tables.store.ts";

export interface JournalDeps {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: BlobStore;
}

export interface Branch extends JournalDeps {
  readonly name: string;
  /** The files of all branches when this one was opened. */
  readonly files: readonly string[];
}

/** Continues the store's branch, or begins one. Throws if the journal is another installation's. */
export async function openBranch(deps: JournalDeps): Promise<Branch> {
  const { store, blobs } = deps;
  // A file is stored before the state lists it, and after the state has given its number.
  const before = await withSnapshot(store, findState);
  const files = await listJournal(blobs.sideFiles);
  const [state, { current: claim, isDamaged }] = await Promise.all([
    withSnapshot(store, findState),
    readBlobOwnership(store),
  ]);
  if (isDamaged) {
    // Without the claim, this store's own branch would look like another installation's.
    throw new IoError("corrupt", "the record of the claim on the blob store is damaged");
  }
  const installation = installationFor(claim);
  const last = files.map(branchOf).at(-1);
  const isShared = async () => (await blobs.isContested?.()) === true;

  if (state !== null && installationOf(state.timeline) === installation) {
    const branch = { ...deps, name: state.timeline, files };
    const parts = partsIn(files, state.timeline);
    const isBehindFiles = parts.some((part) => runNumberOf(part) > state.lastRun);
    const isLast = last === undefined || last <= state.timeline;
    if (!isBehindFiles && (isLast || (await isShared()))) {
      const stored = new Set(parts);
      const file = state.runs.flatMap(partsOf).find((part) => !stored.has(part));
      if (file !== undefined && before?.revision === state.revision && !needsFill(state)) {
        await reportFault(branch, { file, problem: "missing" });
      }
      return branch;
    }
  }
  const isCopy =
    last === undefined ? claim?.inherited != null : installationOf(last) !== installation;
  if (isCopy && (await isShared())) {
    await commit(store, "update the journal", async (transaction) =>
      cursors.delete(transaction, journalCursor),
    );
    throw new IoError("io", "the journal belongs to another installation that claims the blobs");
  }
  const name = branchName(last, installation, deps.env.random.uuid());
  return { ...deps, files, name: await beginBranch(store, name, state) };
}

/** Returns the branch of another registry if that was faster. */
function beginBranch(store: Store, branch: string, ended: JournalState | null): Promise<string> {
  return commit(store, "update the journal", async (transaction) => {
    const state = await findState(transaction);
    if (state !== null && state.timeline !== ended?.timeline) return state.timeline;
    const epoch = (await readEpoch(transaction)).id;
    // Events that are still unread are kept, because a fill cannot see what they deleted.
    const [cursor, { seq }] = await Promise.all([
      findCursor(transaction, journalCursor),
      readHead(transaction),
    ]);
    const fullSeq = Math.min(cursor ?? seq, seq);
    putCursor(transaction, journalCursor, fullSeq);
    const counts = { revision: 0, fullRevision: 0, lastRun: 0, fillAfter: 0, deletions: 0 };
    journalState.put(transaction, null, {
      timeline: branch,
      epoch,
      owner: null,
      runs: [],
      fill: null,
      fullSeq,
      ...counts,
    });
    return branch;
  });
}

/** `change` may be applied twice. Throws if the branch has ended. */
export function changeState(
  { store, name }: Pick<Branch, "store" | "name">,
  change: (state: JournalState, to: Transaction) => JournalState | Promise<JournalState>,
): Promise<JournalState> {
  return commit(store, "update the journal", async (transaction) => {
    const state = stateOf(name, await findState(transaction));
    const revision = state.revision + 1;
    const changed = { ...(await change(state, transaction)), revision, fullRevision: revision };
    journalState.put(transaction, null, changed);
    return changed;
  });
}

/** Throws if the branch has ended. */
export async function readState({ store, name }: Branch): Promise<JournalState> {
  return stateOf(name, await withSnapshot(store, findState));
}

function stateOf(branch: string, state: JournalState | null): JournalState {
  if (state?.timeline === branch) return state;
  throw new IoError("unavailable", `branch ${branch} of the journal has ended`);
}

/** The run's number is `lastRun` of the result. */
export function startRun(branch: Branch): Promise<JournalState> {
  return changeState(branch, (state) => ({ ...state, lastRun: state.lastRun + 1 }));
}

export async function reportFault(branch: Branch, fault: JournalFault): Promise<void> {
  branch.env.log.warn("a part of the journal is lost and will be written again", { ...fault });
  await changeState(branch, withFillRequest);
}

export async function* asRows(
  entries: AsyncIterable<StoredEntry>,
  run: number,
): AsyncGenerator<Row> {
  for await (const entry of entries) yield { run, entry };
}

/** Yields between parts. If it fails or is ended early, it deletes its parts. `last` marks the last. */
export async function* writeRun(
  branch: Branch,
  number: number,
  rows: AsyncIterable<Row>,
  last: Header = {},
): AsyncGenerator<void, Run> {
  const { sideFiles } = branch.blobs;
  const name = runName(branch.name, number, branch.env.random.uuid());
  const run = { name, parts: 0, rows: 0 };
  const lines: string[] = [];
  async function writePart(header?: Header): Promise<void> {
    // Records of a later epoch must not enter this branch.
    await readState(branch);
    const part = partName(name, run.parts++);
    run.rows += lines.length;
    await sideFiles.write("journal", part, encodeFile(part, lines.splice(0), header));
  }
  let isWhole = false;
  try {
    let chars = 0;
    for await (const row of rows) {
      if (chars >= partChars) {
        chars = 0;
        await writePart();
        yield;
      }
      const line = encodeRow(row);
      lines.push(line);
      chars += line.length;
    }
    if (lines.length > 0) await writePart(last);
    isWhole = true;
    return run;
  } finally {
    if (!isWhole) for (const part of partsOf(run)) await sideFiles.delete("journal", part);
  }
}

export function withRun(runs: readonly Run[], run: Run, replaced: readonly Run[] = []): Run[] {
  const names = new Set([run, ...replaced].map(({ name }) => name));
  return [...runs.filter(({ name }) => !names.has(name)), run];
}

export async function writeIndex(branch: Branch): Promise<void> {
  const index = indexOf(await readState(branch));
  const name = indexName(branch.name);
  const bytes = encodeFile(name, [JSON.stringify(index)]);
  await branch.blobs.sideFiles.write("journal", name, bytes);
}
