// Applies the reports of a source to the inventory. Every kind of source goes through `applyReports`.

import { type Env, ok, type Result } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Digest,
  isSubstitute,
  type NodeReport,
  type RunningImage,
  runningImagesMax,
  runningNameBytesMax,
} from "@sampan/oci/model";
import { type CommitFailure, runTransaction } from "../../base/index.ts";
import {
  imageNodes,
  type NodeId,
  nodeImages,
  type ReportedNode,
  type RunningTotals,
  reportedNodes,
  runningTotals,
  startedDigests,
  stoppedImages,
} from "./tables.store.ts";

/** A confirmation is written only if the stored one is older, so that most cost no write. */
export const confirmedStepMs = 4 * 60_000;
/** Each change writes up to four keys, and up to 3 KiB. A node always fits in a transaction of its own. */
const changesTogetherMax = 1_000;
const nodesTogetherMax = 250;
/** Further containers are only counted. */
const containerNamesBytesMax = 1_280;

/**
 * Reports of all nodes write the same totals, so a process commits them one transaction at a time.
 * The store cannot be the key, because each request has its own (recording-store.ts).
 */
const queues = new WeakMap<Env, Mutex>();

export interface Applied {
  /** The nodes whose reports do not follow the stored state. Their source must send the whole list. */
  readonly resend: string[];
  /** The nodes whose reports would exceed `runningImagesMax`. They keep their earlier images. */
  readonly tooLarge: string[];
}

interface Plan {
  readonly id: NodeId;
  readonly report: NodeReport;
  readonly stored: ReportedNode | null;
  /** The new entry of each digest that may have changed. Null removes it. */
  readonly changes: ReadonlyMap<Digest, RunningImage | null>;
}

/** The reports must be of different nodes. It is safe to repeat, also after a failure that applied some. */
export async function applyReports(
  { env, store }: { readonly env: Env; readonly store: Store },
  source: string,
  reports: readonly NodeReport[],
): Promise<Result<Applied, CommitFailure>> {
  const all: Applied = { resend: [], tooLarge: [] };
  const nowMs = env.clock.now();
  const queue = queues.getOrInsertComputed(env, () => new Mutex());
  for (let done = 0; done < reports.length;) {
    const next = reports.slice(done, done + nodesTogetherMax);
    const step = await queue.run(() =>
      runTransaction<Applied & { count: number }, never>(store, async (transaction) =>
        ok(await applySome(transaction, source, next, nowMs)),
      ),
    );
    if (!step.ok) return step;
    all.resend.push(...step.value.resend);
    all.tooLarge.push(...step.value.tooLarge);
    done += step.value.count;
  }
  return ok(all);
}

/** Applies as many of the first reports as fit in the transaction, and returns their count. */
async function applySome(
  transaction: Transaction,
  source: string,
  reports: readonly NodeReport[],
  nowMs: number,
): Promise<Applied & { count: number }> {
  const ids = reports.map(({ node }) => ({ source, node }));
  const records = await reportedNodes.readable.getMany(transaction, ids);
  const resend: string[] = [];
  const planned: Promise<Plan>[] = [];
  let [count, changes] = [0, 0];
  for (const [at, report] of reports.entries()) {
    const id = { source, node: report.node };
    const stored = records[at] ?? null;
    if (stored !== null && stored.state === report.state) {
      const isRecent = Math.abs(nowMs - stored.confirmedMs) < confirmedStepMs;
      if (!isRecent || stored.name !== report.name)
        reportedNodes.put(transaction, id, { ...stored, name: report.name, confirmedMs: nowMs });
    } else if (!replacesAll(report) && report.since !== stored?.state) {
      resend.push(report.node);
    } else {
      changes += report.images.length + (replacesAll(report) ? (stored?.images ?? 0) : 0);
      if (changes > changesTogetherMax && count > 0) break;
      planned.push(plan(transaction, id, report, stored));
    }
    count += 1;
  }
  return { count, resend, ...(await write(transaction, await Promise.all(planned), nowMs)) };
}

/** Removes the node with its images. A source that still has it is then asked for its whole list. */
export async function removeNode(transaction: Transaction, id: NodeId): Promise<void> {
  const { source, node } = id;
  const report = { node, name: "", since: null, state: null, images: [] };
  await write(transaction, [await plan(transaction, { source, node }, report, null)], 0);
}

const replacesAll = ({ since, state }: NodeReport): boolean => since === null || state === null;

async function plan(
  reader: Reader,
  id: NodeId,
  report: NodeReport,
  stored: ReportedNode | null,
): Promise<Plan> {
  const before = replacesAll(report)
    ? await nodeImages.scanIds(reader, nodeImages.range(id), { limit: runningImagesMax })
    : [];
  const changes = new Map<Digest, RunningImage | null>(before.map(({ digest }) => [digest, null]));
  for (const image of report.state === null ? [] : report.images)
    changes.set(image.digest, image.count > 0 ? fitted(image) : null);
  return { id, report, stored, changes };
}

/** JSON needs up to six bytes for a character, so names within their limit can still fill a transaction. */
function fitted(image: RunningImage): RunningImage {
  const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));
  const containers = [...image.containers];
  while (bytesOf(containers) > containerNamesBytesMax) containers.pop();
  let { name } = image;
  while (bytesOf(name) > bytesOf("") + runningNameBytesMax) name = name.slice(0, name.length / 2);
  return { ...image, name, containers };
}

async function write(
  transaction: Transaction,
  plans: readonly Plan[],
  nowMs: number,
): Promise<Omit<Applied, "resend">> {
  const rowIds = plans.flatMap(({ id, changes }) =>
    [...changes.keys()].map((digest) => ({ ...id, digest })),
  );
  const digests = [...new Set(rowIds.map(({ digest }) => digest))];
  const [rows, totals] = await Promise.all([
    imageNodes.withFallback({ name: "", count: 1, containers: [] }).getMany(transaction, rowIds),
    runningTotals.getMany(transaction, digests),
  ]);
  const before = new Map(digests.map((digest, at) => [digest, totals[at] ?? null]));
  const after = new Map<Digest, RunningTotals>();
  const tooLarge: string[] = [];
  let offset = 0;
  for (const { id, report, stored, changes } of plans) {
    const olds = rows.slice(offset, offset + changes.size);
    offset += changes.size;
    const untouched = replacesAll(report) ? 0 : (stored?.images ?? 0) - olds.filter(Boolean).length;
    const images = untouched + [...changes.values()].filter(Boolean).length;
    if (images > runningImagesMax) {
      tooLarge.push(id.node);
      continue;
    }
    for (const [at, [digest, image]] of [...changes].entries()) {
      const old = olds[at] ?? null;
      const row = image && { name: image.name, count: image.count, containers: image.containers };
      if (JSON.stringify(old) === JSON.stringify(row)) continue;
      const key = { ...id, digest };
      if (row === null) for (const each of [imageNodes, nodeImages]) each.delete(transaction, key);
      else imageNodes.put(transaction, key, row);
      if (old === null) nodeImages.put(transaction, key, true);
      const total = after.get(digest) ??
        before.get(digest) ?? { nodes: 0, containers: 0, name: "" };
      after.set(digest, {
        nodes: total.nodes + Number(row !== null) - Number(old !== null),
        containers: total.containers + (row?.count ?? 0) - (old?.count ?? 0),
        name: row?.name || total.name,
        // A later report under another name must not end what a substitute protects.
        ...(isSubstitute(digest) && {
          name: total.name || (row?.name ?? ""),
          sinceMs: total.sinceMs ?? nowMs,
        }),
      });
    }
    const { name, state } = report;
    if (state === null) reportedNodes.delete(transaction, id);
    else reportedNodes.put(transaction, id, { name, state, images, confirmedMs: nowMs });
  }
  for (const [digest, total] of after) {
    if (total.nodes > 0) runningTotals.put(transaction, digest, total);
    else runningTotals.delete(transaction, digest);
    // `removeNode` passes no time, because dropping a node ends the protection at once.
    if (total.nodes > 0 || nowMs === 0) continue;
    const { name, sinceMs } = total;
    const sighting = sinceMs === undefined ? {} : { name, sinceMs };
    stoppedImages.put(transaction, digest, { stoppedMs: nowMs, ...sighting });
  }
  const started = [...after].filter(([digest, { nodes }]) => nodes > 0 && !before.get(digest));
  if (started.length > 0)
    startedDigests.put(transaction, transaction.startTs, { digests: started.map(([it]) => it) });
  return { tooLarge };
}
