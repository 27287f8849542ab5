// Adds and lifts blocks. Every change rewrites the revision, so concurrent changes conflict.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { type Actor, blockReasonCharsMax, createOutbox } from "../../base/index.ts";
import type { BlockTarget } from "./contents.store.ts";
import {
  type Block,
  blockDigestsMax,
  blocks,
  blocksMax,
  blocksOrigin,
  blocksRevision,
  holdersMax,
  listBlocks,
  listDigestsMax,
  undoneBlocks,
} from "./tables.store.ts";

export interface BlockChange {
  /** One with no scopes left is deleted, if it is from another registry. */
  readonly block: Block;
  /** Without it, the audit log has no entry. */
  readonly operation?: "create" | "update" | "delete";
  readonly details?: string;
}

export interface BlockRefusal {
  readonly code: "precondition" | "not-found";
  readonly message: string;
}

/** Clients print a reason in terminals and status lines. */
export function reasonOf(text: string): string {
  return text
    .replace(/\p{Cc}+/gu, " ")
    .trim()
    .slice(0, blockReasonCharsMax)
    .toWellFormed();
}

const isLifted = ({ block, operation }: BlockChange): boolean =>
  block.source === "" ? operation === "delete" : !block.scopes?.length;

const weightOf = ({ manifests, blobs, holders = [], scopes = [] }: Block): number =>
  1 + manifests.length + blobs.length + holders.length + scopes.length;

/**
 * Returns why the list has no room for the changes, or null. The blocks of other registries have their own
 * half, so that they cannot keep an administrator from blocking an image.
 */
export function whyFull(list: readonly Block[], changes: readonly BlockChange[]): string | null {
  const isOwn = changes[0]?.block.source === "";
  const keyOf = ({ source, digest }: Block): string => `${source} ${digest}`;
  const before = list.filter(({ source }) => (source === "") === isOwn);
  const after = new Map(before.map((block) => [keyOf(block), block]));
  for (const change of changes) {
    if (isLifted(change)) after.delete(keyOf(change.block));
    else after.set(keyOf(change.block), change.block);
  }
  const total = (all: Iterable<Block>): number =>
    [...all].reduce((sum, each) => sum + weightOf(each), 0);
  const kind = isOwn ? "blocks" : "blocks from other registries";
  if (after.size > Math.max(blocksMax / 2, before.length))
    return `the registry has ${blocksMax / 2} ${kind}`;
  const isHeavy = total(after.values()) > Math.max(listDigestsMax / 2, total(before));
  return isHeavy ? `the ${kind} would have over ${listDigestsMax / 2} manifests and blobs` : null;
}

/** Checks no limit. */
export async function changeBlocks(
  { random }: Env,
  transaction: Transaction,
  changes: readonly BlockChange[],
  { actor, nowMs }: Actor,
): Promise<void> {
  if (changes.length === 0) return;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  for (const change of changes) {
    const { source, digest, ...record } = change.block;
    if (isLifted(change)) blocks.delete(transaction, { source, digest });
    else blocks.put(transaction, { source, digest }, record);
    const { operation, details = record.reason } = change;
    if (operation === undefined) continue;
    const name = record.image === "" ? digest : `${record.image}@${digest}`;
    outbox.add({ type: "managed", resource: "block", operation, name, details, project: null });
  }
  blocksRevision.put(transaction, null, { revision: random.uuid() });
  if ((await blocksOrigin.get(transaction, null)) === null)
    blocksOrigin.put(transaction, null, { id: random.uuid() });
}

/** For a digest that is blocked already, it replaces the reason and adds to the contents. */
export async function addBlock(
  env: Env,
  transaction: Transaction,
  { digest, reason, ...target }: BlockTarget & { readonly reason: string },
  by: Actor,
): Promise<Result<Block, BlockRefusal>> {
  const list = await listBlocks(transaction);
  const before = list.find((each) => each.source === "" && each.digest === digest);
  const manifests = mergeDigests(before?.manifests, target.manifests, blockDigestsMax);
  const block: Block = {
    source: "",
    digest,
    image: target.image || (before?.image ?? ""),
    reason,
    actor: by.actor,
    createdMs: before?.createdMs || by.nowMs,
    manifests,
    blobs: mergeDigests(before?.blobs, target.blobs, blockDigestsMax - manifests.length),
    holders: mergeHolders(before, target.holders),
  };
  const changes = [{ block, operation: before ? "update" : "create" }] as const;
  const full = whyFull(list, changes);
  if (full !== null)
    return err({ code: "precondition", message: `cannot block ${digest}: ${full}; remove some` });
  undoneBlocks.delete(transaction, digest);
  await changeBlocks(env, transaction, changes, by);
  return ok(block);
}

/** A block that has gone to every project stays so, or the replicas of the others would lift it. */
function mergeHolders(before: Block | undefined, more: readonly string[]): string[] | undefined {
  if (before !== undefined && before.holders === undefined) return undefined;
  const all = [...new Set([...(before?.holders ?? []), ...more])];
  return all.length > 0 && all.length < holdersMax ? all : undefined;
}

export function mergeDigests(
  some: readonly Digest[] | undefined,
  more: readonly Digest[],
  max: number,
): Digest[] {
  return [...new Set([...(some ?? []), ...more])].slice(0, max);
}

/** Lifts the own block, or the one from `source`. Returns the blocks that still refuse the digest. */
export async function liftBlock(
  env: Env,
  transaction: Transaction,
  { digest, source }: Pick<Block, "digest" | "source">,
  by: Actor,
): Promise<Result<Block[], BlockRefusal>> {
  const refusing = (await listBlocks(transaction)).filter(
    (each) => each.digest === digest || each.manifests.includes(digest),
  );
  const block = refusing.find((each) => each.digest === digest && each.source === source);
  if (block === undefined) {
    const [other] = refusing;
    if (other === undefined) return err({ code: "not-found", message: `${digest} is not blocked` });
    const message =
      other.digest === digest && other.source !== ""
        ? `the block of ${digest} came through ${other.source}; remove it in the registry that made it`
        : `${digest} is refused by this registry's block of ${other.digest}; remove that`;
    return err({ code: "precondition", message });
  }
  if (source === "")
    undoneBlocks.put(transaction, digest, { createdMs: block.createdMs, undoneMs: by.nowMs });
  await changeBlocks(
    env,
    transaction,
    [{ block: { ...block, scopes: [] }, operation: "delete" }],
    by,
  );
  return ok(refusing.filter((each) => each !== block));
}
