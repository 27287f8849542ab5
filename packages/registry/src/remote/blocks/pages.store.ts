// The blocks that a project passes on to its replicas and caches (ADR 0079).
// A source always sends its whole list, so an outage or a restore of either side needs no recovery.

import { hash } from "node:crypto";
import type { Reader } from "@sampan/kv/txn";
import { conceal, type Digest } from "@sampan/oci/model";
import {
  type ApiBlockPage,
  blockPageMax,
  type RepositoryFilter,
  readHold,
} from "../../base/index.ts";
import {
  type Block,
  blockDigestsMax,
  comparisons,
  hasPurgesLeft,
  listBlocks,
  mergeDigests,
  readBlocksRevision,
} from "../../content/index.ts";

export type SentBlock = ApiBlockPage["blocks"][number];

/** A block that circles between replicas after its undo ends at this distance. */
const hopsMax = 8;
/** With one more block of the largest size, a page still fits in a request. */
const pageBytesMax = 512 * 1024;

const withheld = "the reason is in the registry that made the block";

type ListState = Pick<ApiBlockPage, "state" | "only_adds">;

/** What one receiver may see. */
export interface View {
  readonly project: string;
  /** Those of the project that it may pull from. */
  readonly repositories: RepositoryFilter;
  /** It gets the digests of other projects' images too, which are otherwise concealed. */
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
  const { source, digest, createdMs: created, holders = [], scopes = [] } = block;
  const whole = scopes.filter(({ prefix, patterns }) => prefix === `${project}/` && !patterns);
  const isOwn = source === "";
  const hops = isOwn ? 0 : 1 + Math.min(...whole.map((scope) => scope.hops));
  const isReadable = (name: string) => name.startsWith(`${project}/`) && repositories.has(name);
  // A received block names no repository, so it may be of one that a limited account cannot read.
  const foreign = isOwn
    ? !holders.some(isReadable)
    : !repositories.all || whole.every(({ isForeign }) => isForeign);
  if (hops >= hopsMax) return null;
  const reason = foreign ? withheld : block.reason;
  // The project may have had the image once, so its replicas and caches need the block in any case.
  const shown = (each: Digest): Digest => (foreign && !hasForeign ? conceal(each) : each);
  const manifests = block.manifests.map(shown).filter((each) => each !== shown(digest));
  return { digest: shown(digest), reason, created, hops, manifests, foreign };
}

/** Has the registry's own blocks, and those that apply in the whole project. There is at least one page. */
export async function readPages(reader: Reader, view: View, after = ""): Promise<ApiBlockPage[]> {
  const [state, list] = await Promise.all([readListState(reader, view), listBlocks(reader)]);
  const nearest = new Map<string, SentBlock>();
  for (const block of list) {
    const sent = toSend(block, view);
    if (sent === null || sent.digest <= after) continue;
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
