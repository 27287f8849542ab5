// Stores the pages of blocks that another registry has sent (ADR 0079).

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { conceal, type Digest, isConcealed, preferPlain } from "@sampan/oci/model";
import {
  type ApiBlockPage,
  blockPageMax,
  type CommitFailure,
  runTransaction,
  scanRows,
  withSnapshot,
} from "../../base/index.ts";
import {
  appliesIn,
  type Block,
  type BlockChange,
  type BlockScope,
  BlockShares,
  blockDigestsMax,
  blockRecords,
  changeBlocks,
  listBlocks,
  mergeDigests,
  reasonOf,
  reveal,
  undoneBlocks,
} from "../../content/index.ts";
import type { SentBlock } from "./pages.store.ts";

const transactionBytesMax = 1024 * 1024;
const revealedTogether = 100;

export interface Sender extends Omit<BlockScope, "hops" | "isForeign"> {
  readonly source: string;
  readonly actor: string;
}

export interface ListFull {
  readonly code: "full";
  readonly message: string;
}

interface Received extends ApiBlockPage {
  /** For each concealed digest that the sender's scope has, the plain one. */
  readonly revealed: ReadonlyMap<string, Digest>;
}

interface Step {
  readonly hasMore: boolean;
  /** Why some blocks were left out, or null. */
  readonly full: string | null;
}

/**
 * Changes only the sender's own scope of the sender's own blocks. If its share is full, the undos and the
 * blocks that fit still apply.
 */
export async function takePage(
  env: Env,
  store: Store,
  sender: Sender,
  page: ApiBlockPage,
): Promise<Result<null, ListFull | CommitFailure>> {
  const received = { ...page, revealed: await revealAll(store, sender, page) };
  for (;;) {
    const step = await runTransaction<Step, never>(store, async (transaction) => {
      const all = await findChanges(transaction, sender, received);
      if (all.length === 0) return ok({ hasMore: false, full: null });
      const shares = new BlockShares(await listBlocks(transaction));
      const changes: BlockChange[] = [];
      let full: string | null = null;
      let bytes = 0;
      for (const change of all) {
        if (changes.length === blockPageMax || bytes >= transactionBytesMax) break;
        let refusal: string | null = null;
        if (change.operation === "delete") shares.release(change.block);
        else refusal = shares.take(change.block, sender.prefix);
        full ??= refusal;
        if (refusal !== null) continue;
        changes.push({ ...change, isReceived: true });
        bytes += JSON.stringify(change).length;
      }
      await changeBlocks(env, transaction, changes, {
        actor: sender.actor,
        nowMs: env.clock.now(),
      });
      return ok({ hasMore: changes.length > 0 && changes.length < all.length, full });
    });
    if (!step.ok) return step;
    const { hasMore, full } = step.value;
    if (hasMore) continue;
    if (full === null) return ok(null);
    return err({ code: "full", message: `cannot take all the blocks: ${full}` });
  }
}

const digestsOf = ({ digest, manifests }: SentBlock): Digest[] =>
  [digest, ...manifests] as Digest[];

/** It searches only the sender's scope, because a sender can read its blocks back. */
async function revealAll(
  store: Store,
  sender: Sender,
  { blocks }: ApiBlockPage,
): Promise<Map<string, Digest>> {
  const scoped = { source: sender.source, scopes: [{ ...sender, hops: 0 }] };
  const revealed = new Map<string, Digest>();
  const concealed = [...new Set(blocks.flatMap(digestsOf).filter(isConcealed))];
  while (concealed.length > 0) {
    const some = concealed.splice(0, revealedTogether);
    await withSnapshot(store, (reader) =>
      Promise.all(
        some.map(async (each) => {
          const plain = await reveal(reader, each, (name) => appliesIn(scoped, name));
          if (plain !== null) revealed.set(each, plain);
        }),
      ),
    );
  }
  return revealed;
}

/** A registry that replicates back returns this registry's own blocks, possibly concealed. */
async function dropEchoes(reader: Reader, blocks: readonly SentBlock[]): Promise<SentBlock[]> {
  if (blocks.every(({ hops }) => hops === 0)) return [...blocks];
  const keyOf = (digest: string, createdMs: number): string =>
    `${conceal(digest as Digest)} ${createdMs}`;
  const own = await listBlocks(reader, blockRecords.range({ source: "" }));
  const made = new Set(own.map(({ digest, createdMs }) => keyOf(digest, createdMs)));
  for await (const { id, value } of scanRows(reader, undoneBlocks, undoneBlocks.range()))
    made.add(keyOf(id, value.createdMs));
  return blocks.filter(
    ({ digest, created, hops }) => hops === 0 || !made.has(keyOf(digest, created)),
  );
}

/**
 * A source sends a block plain for the projects that had its image, and concealed for the others. They share
 * the plain record, or each block would take two places in the source's share.
 */
function recordFinder(
  stored: readonly Block[],
  sent: readonly SentBlock[],
): (block: SentBlock) => Digest {
  const inPage = new Set(sent.map(({ digest }) => digest));
  const plain = stored.filter(({ digest }) => !isConcealed(digest) && !inPage.has(digest));
  const records = new Map<string, Digest>(plain.map(({ digest }) => [conceal(digest), digest]));
  return ({ digest }) => records.get(digest) ?? (digest as Digest);
}

/** Returns the undos first, because they make room, and the blocks of other projects' images last. */
async function findChanges(
  transaction: Transaction,
  { source, actor, ...scope }: Sender,
  { after, until, only_adds: onlyAdds, blocks, revealed }: Received,
): Promise<BlockChange[]> {
  const [list, others] = await Promise.all([
    listBlocks(transaction, blockRecords.range({ source })),
    dropEchoes(transaction, blocks),
  ]);
  const plainOf = (each: SentBlock): Digest[] =>
    digestsOf(each).flatMap((digest) => revealed.get(digest) ?? []);
  const rankOf = (each: SentBlock): number => Number(!!each.foreign && plainOf(each).length === 0);
  const recordOf = recordFinder(list, others);
  const sent = new Map(
    others.sort((a, b) => rankOf(a) - rankOf(b)).map((each) => [recordOf(each), each]),
  );
  const isCache = scope.prefix.split("/").length > 2;
  const stored = new Map(list.map((block) => [block.digest, block]));
  const isOther = ({ prefix, origin }: BlockScope): boolean =>
    prefix !== scope.prefix || origin !== scope.origin;
  const changes: BlockChange[] = [];
  const detailsOf = (reason: string): string => `in ${scope.prefix} through ${source}: ${reason}`;
  for (const block of onlyAdds ? [] : list) {
    const { digest, scopes = [] } = block;
    const isInPage = digest > after && (until === "" || digest <= until);
    // A damaged record has lost its scopes, and the projects that still have the block send it again.
    const isOfOthers = scopes.length > 0 && scopes.every(isOther);
    if (!isInPage || sent.has(digest) || isOfOthers) continue;
    const lifted = { ...block, scopes: scopes.filter(isOther) };
    changes.push({ block: lifted, operation: "delete", details: detailsOf(block.reason) });
  }
  for (const [digest, each] of sent) {
    const before = stored.get(digest);
    const scopes = before?.scopes ?? [];
    const at = scopes.findIndex((it) => !isOther(it));
    if (onlyAdds && at !== -1) continue;
    const plain = plainOf(each);
    // A cache passes no blocks on, and its upstream refuses the images that it has not stored yet.
    if (isCache && at === -1 && isConcealed(each.digest) && plain.length === 0) continue;
    const next = { ...scope, hops: each.hops, isForeign: each.foreign };
    const nextScopes = at === -1 ? [...scopes, next] : scopes.with(at, next);
    // Of several projects, the first that has the image gives the text, so that they do not alternate.
    const isFirst = next === (nextScopes.find(({ isForeign }) => !isForeign) ?? nextScopes[0]);
    const text = {
      reason: reasonOf(each.reason) || "no reason was given",
      createdMs: each.created,
    };
    const all = [...(before?.manifests ?? []), ...plain, ...(each.manifests as Digest[])];
    const rest = preferPlain(all).filter((other) => other !== digest);
    const manifests = mergeDigests([], rest, blockDigestsMax);
    const block: Block = {
      ...(before ?? { ...text, source, digest, image: "", actor }),
      ...(isFirst && text),
      manifests,
      blobs: before?.blobs.slice(0, blockDigestsMax - manifests.length) ?? [],
      scopes: nextScopes,
    };
    if (at === -1) changes.push({ block, operation: "create", details: detailsOf(block.reason) });
    else if (JSON.stringify(block) !== JSON.stringify(before)) changes.push({ block });
  }
  return changes;
}
