// The blocks that a project passes on to its replicas and caches, and how those take them (ADR 0079).
// A source always sends its whole list, so an outage or a restore of either side needs no recovery.

import { hash } from "node:crypto";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type ApiBlockPage,
  blockPageMax,
  type CommitFailure,
  type RepositoryFilter,
  readHold,
  runTransaction,
} from "../../base/index.ts";
import {
  type Block,
  type BlockChange,
  type BlockScope,
  blockDigestsMax,
  blockRecords,
  changeBlocks,
  comparisons,
  hasPurgesLeft,
  listBlocks,
  mergeDigests,
  readBlocksRevision,
  reasonOf,
  undoneBlocks,
  whyFull,
} from "../../content/index.ts";

type SentBlock = ApiBlockPage["blocks"][number];

/** A block that circles between replicas after its undo ends at this distance. */
const hopsMax = 8;
/** With one more block of the largest size, a page still fits in a request. */
const pageBytesMax = 512 * 1024;
const transactionBytesMax = 1024 * 1024;
const scopesMax = 1_000;

const withheld = "the reason is in the registry that made the block";

type ListState = Pick<ApiBlockPage, "state" | "only_adds">;

/** What one receiver may see. */
export interface View {
  readonly project: string;
  /** Those of the project that it may pull from. */
  readonly repositories: RepositoryFilter;
  /** It also gets the digests of other projects' images, which the project may have had once. */
  readonly hasForeign: boolean;
}

/** The state is empty if nothing was ever blocked. */
export async function readListState(reader: Reader, view: View): Promise<ListState> {
  const [revision, hold, replay] = await Promise.all([
    readBlocksRevision(reader),
    readHold(reader),
    comparisons.get(reader, null),
  ]);
  // A store without any revision may be a new one, in front of the blobs of an old one.
  const only_adds = revision === "" || hold.length > 0 || hasPurgesLeft(replay);
  const { all, patterns } = view.repositories;
  const parts = JSON.stringify([revision, only_adds, view.hasForeign, all, patterns]);
  return { state: revision && hash("sha256", parts), only_adds };
}

/** Returns null if the view does not have the block. Only a reader of the image gets the reason. */
function toSend(block: Block, { project, repositories, hasForeign }: View): SentBlock | null {
  const { source, digest, createdMs: created, holders, scopes = [] } = block;
  const whole = scopes.filter(({ prefix, patterns }) => prefix === `${project}/` && !patterns);
  const isOwn = source === "";
  const hops = isOwn ? 0 : 1 + Math.min(...whole.map((scope) => scope.hops));
  const isReadable = (name: string) => name.startsWith(`${project}/`) && repositories.has(name);
  const foreign = isOwn
    ? holders?.some(isReadable) === false
    : whole.every(({ isForeign }) => isForeign);
  if (hops >= hopsMax || (foreign && !hasForeign)) return null;
  const isExplained = !foreign && (isOwn ? holders !== undefined : repositories.all);
  const reason = isExplained ? block.reason : withheld;
  return { digest, reason, created, hops, manifests: [...block.manifests], foreign };
}

/** Has the registry's own blocks, and those that apply in the whole project. There is at least one page. */
export async function readPages(reader: Reader, view: View, after = ""): Promise<ApiBlockPage[]> {
  const [state, list] = await Promise.all([readListState(reader, view), listBlocks(reader)]);
  const nearest = new Map<string, SentBlock>();
  for (const block of list) {
    const sent = block.digest > after ? toSend(block, view) : null;
    if (sent === null) continue;
    const other = nearest.get(sent.digest) ?? sent;
    // One sender's block must not hide the platforms that another has blocked, nor the block itself.
    const all = [...other.manifests, ...sent.manifests] as Digest[];
    nearest.set(sent.digest, {
      ...(sent.hops < other.hops ? sent : other),
      manifests: mergeDigests([], all, blockDigestsMax),
      foreign: Boolean(sent.foreign && other.foreign),
    });
  }
  let page: ApiBlockPage = { ...state, after, until: "", blocks: [] };
  const pages = [page];
  let bytes = 0;
  for (const block of [...nearest.values()].sort((a, b) => (a.digest < b.digest ? -1 : 1))) {
    if (page.blocks.length === blockPageMax || bytes > pageBytesMax) {
      page.until = page.blocks.at(-1)?.digest ?? "";
      page = { ...state, after: page.until, until: "", blocks: [] };
      pages.push(page);
      bytes = 0;
    }
    page.blocks.push(block);
    bytes += Buffer.byteLength(JSON.stringify(block));
  }
  return pages;
}

export interface Sender extends Omit<BlockScope, "hops" | "isForeign"> {
  readonly source: string;
  readonly actor: string;
}

export interface ListFull {
  readonly code: "full";
  readonly message: string;
}

/** Changes only the sender's own scope of the sender's own blocks. */
export async function takePage(
  env: Env,
  store: Store,
  sender: Sender,
  page: ApiBlockPage,
): Promise<Result<null, ListFull | CommitFailure>> {
  for (;;) {
    const step = await runTransaction<boolean, ListFull>(store, async (transaction) => {
      const all = await findChanges(transaction, sender, page);
      if (all.length === 0) return ok(false);
      // An undo passes also if the list is full, and makes room.
      const lifting = all.filter(({ operation }) => operation === "delete");
      let bytes = 0;
      const changes = (lifting.length > 0 ? lifting : all)
        .slice(0, blockPageMax)
        .filter((change) => {
          const isWithin = bytes < transactionBytesMax;
          bytes += JSON.stringify(change).length;
          return isWithin;
        });
      const full = changes.some(({ block }) => (block.scopes?.length ?? 0) > scopesMax)
        ? `a block applies in ${scopesMax} projects`
        : whyFull(await listBlocks(transaction), changes);
      if (full !== null) return err({ code: "full", message: `cannot take the blocks: ${full}` });
      await changeBlocks(env, transaction, changes, {
        actor: sender.actor,
        nowMs: env.clock.now(),
      });
      return ok(changes.length < all.length);
    });
    if (!step.ok) return step;
    if (!step.value) return ok(null);
  }
}

async function findChanges(
  transaction: Transaction,
  { source, actor, ...scope }: Sender,
  { after, until, only_adds: onlyAdds, blocks }: ApiBlockPage,
): Promise<BlockChange[]> {
  const digests = blocks.map(({ digest }) => digest as Digest);
  const [list, own, undone] = await Promise.all([
    listBlocks(transaction, blockRecords.range({ source })),
    blockRecords.readable.getMany(
      transaction,
      digests.map((digest) => ({ source: "", digest })),
    ),
    undoneBlocks.getMany(transaction, digests),
  ]);
  // A registry that replicates back returns this registry's own blocks.
  const isEcho = ({ created, hops }: SentBlock, at: number): boolean =>
    hops > 0 && created === (own[at] ?? undone[at])?.createdMs;
  const sent = new Map(
    blocks.filter((each, at) => !isEcho(each, at)).map((each) => [each.digest, each]),
  );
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
  for (const each of sent.values()) {
    const digest = each.digest as Digest;
    const before = stored.get(digest);
    const scopes = before?.scopes ?? [];
    const at = scopes.findIndex((it) => !isOther(it));
    if (onlyAdds && at !== -1) continue;
    const next = { ...scope, hops: each.hops, isForeign: each.foreign };
    const nextScopes = at === -1 ? [...scopes, next] : scopes.with(at, next);
    // Of several projects, the first that has the image gives the text, so that they do not alternate.
    const isFirst = next === (nextScopes.find(({ isForeign }) => !isForeign) ?? nextScopes[0]);
    const text = {
      reason: reasonOf(each.reason) || "no reason was given",
      createdMs: each.created,
    };
    const manifests = mergeDigests(before?.manifests, each.manifests as Digest[], blockDigestsMax);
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
