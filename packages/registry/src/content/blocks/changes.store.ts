// Adds and lifts blocks. Every change rewrites the revision, so concurrent changes conflict.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { type Actor, blockReasonCharsMax } from "../../base/index.ts";
import { auditChanges, type BlockChange } from "./audit.store.ts";
import type { BlockTarget } from "./contents.store.ts";
import { BlockShares } from "./shares.core.ts";
import {
  type Block,
  blockDigestsMax,
  blocks,
  blocksOrigin,
  blocksRevision,
  holdersMax,
  listBlocks,
  undoneBlocks,
} from "./tables.store.ts";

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

/** Checks no limit. */
export async function changeBlocks(
  { random }: Env,
  transaction: Transaction,
  changes: readonly BlockChange[],
  by: Actor,
): Promise<void> {
  if (changes.length === 0) return;
  for (const change of changes) {
    const { source, digest, ...record } = change.block;
    if (isLifted(change)) blocks.delete(transaction, { source, digest });
    else blocks.put(transaction, { source, digest }, record);
  }
  await auditChanges(transaction, changes, by);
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
    holders: [...new Set([...(before?.holders ?? []), ...target.holders])].slice(0, holdersMax),
  };
  const changes = [{ block, operation: before ? "update" : "create" }] as const;
  const full = new BlockShares(list).take(block);
  if (full !== null)
    return err({ code: "precondition", message: `cannot block ${digest}: ${full}; remove some` });
  undoneBlocks.delete(transaction, digest);
  await changeBlocks(env, transaction, changes, by);
  return ok(block);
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
