// Refuses the manifests of blocked images. Each process has the list in memory, and compares its revision
// as often as it revalidates credentials. That read shares the request of a pull's own. Hot path.

import type { Env } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import type { Reader, Store } from "@sampan/kv/txn";
import { DigestIndex, isConcealed } from "@sampan/oci/model";
import { type Auth, revalidateMs } from "../../access/index.ts";
import { withSnapshot } from "../../base/index.ts";
import { isComparing, type PullDenial } from "../distribution/pull-policy.ts";
import { type Call, headerOf, isProbe } from "../distribution/request.ts";
import type { ManifestStat } from "../manifests/manifests.ts";
import { appliesIn, isKnownIn } from "./scopes.core.ts";
import { type Block, listBlocks, readBlocks, readBlocksRevision } from "./tables.store.ts";

/** With the value `true`, an administrator pulls a blocked image. Container runtimes never send it. */
const examineHeader = "sampan-examine";

/** Without `mediaType`, it is only a digest that the caller has named. */
type Pulled = Pick<ManifestStat, "digest" | "origin" | "lazyTag"> & { readonly mediaType?: string };

export interface BlockGate {
  /** Await it before `check`. Returns no promise while the list is fresh. */
  refresh(reader?: Reader): null | Promise<void>;
  /** Returns no promise unless a block applies. `isLocal` is true for a caller in this process. */
  check(
    context: { readonly isLocal?: boolean },
    call: Call,
    pulled: Pulled,
  ): null | Promise<PullDenial | null>;
}

export interface BlockGateDeps {
  readonly store: Store;
  readonly auth: Pick<Auth, "changes" | "may" | "personOf" | "scannedRepository">;
}

function indexOf(list: readonly Block[]): DigestIndex<Block> {
  const index = new DigestIndex<Block>();
  for (const block of list)
    for (const digest of [block.digest, ...block.manifests]) index.add(digest, block);
  return index;
}

/** An eStargz copy stands for its original. The text names no repository, which may be private. */
function reasonIn(
  index: DigestIndex<Block>,
  repository: string,
  { digest, origin, lazyTag, mediaType }: Pulled,
): string | null {
  const original = lazyTag?.original ?? origin?.original;
  const found = [...index.get(digest), ...(original ? index.get(original) : [])];
  const block = found.find((each) => appliesIn(each, repository));
  if (block === undefined) return null;
  // Anyone can name a digest under any repository.
  if (mediaType === undefined && !isKnownIn(block, repository)) return "the image is blocked";
  const isUnnamed = block.digest === digest || isConcealed(block.digest);
  const part = isUnnamed ? "" : ` as a part or a copy of ${block.digest}`;
  return `the image is blocked${part}: ${block.reason}`;
}

/** Returns why a block refuses the manifest, or null. It reads the whole list, so pulls use the gate. */
export async function reasonToRefuse(
  reader: Reader,
  repository: string,
  pulled: Pulled,
): Promise<string | null> {
  return reasonIn(indexOf(await listBlocks(reader)), repository, pulled);
}

export function createBlockGate(
  { clock, metrics }: Env,
  { store, auth }: BlockGateDeps,
): BlockGate {
  let known = { revision: "", index: indexOf([]), startTs: 0n };
  let fresh = { changes: -1, untilMs: 0 };
  const loads = new SingleFlight<string, void>();
  const refusals = metrics.counter("sampan_registry_blocked_pulls_total", {
    help: "Manifest requests that were refused because the image is blocked.",
  });

  function load(): Promise<void> {
    return withSnapshot(store, async (reader) => {
      const { revision, blocks } = await readBlocks(reader);
      const { startTs } = reader;
      // The load of an earlier revision may end later.
      if (startTs >= known.startTs) known = { revision, index: indexOf(blocks), startTs };
    });
  }

  async function revalidate(reader: Reader | undefined): Promise<void> {
    const next = { changes: auth.changes(), untilMs: clock.monotonic() + revalidateMs };
    const revision = await (reader
      ? readBlocksRevision(reader)
      : withSnapshot(store, readBlocksRevision));
    if (revision !== known.revision) await loads.run(revision, load);
    fresh = next;
  }

  async function mayExamine(call: Call): Promise<boolean> {
    const { identity, request, repository } = call;
    const scanned = await auth.scannedRepository(identity, headerOf(request, "authorization"));
    if (scanned === repository || (await isComparing(auth, call))) return true;
    if (headerOf(request, examineHeader) !== "true") return false;
    const person = await auth.personOf(identity);
    return person.type === "user" && person.admin;
  }

  return {
    refresh(reader) {
      if (fresh.changes === auth.changes() && clock.monotonic() < fresh.untilMs) return null;
      const reading = revalidate(reader);
      // The caller's own read may fail first, and it then does not await this one.
      reading.catch(() => undefined);
      return reading;
    },
    check({ isLocal }, call, pulled) {
      const reason = known.index.isEmpty ? null : reasonIn(known.index, call.repository, pulled);
      // Replication compares local tags by HEAD, but must not send the image elsewhere.
      if (reason === null || (isLocal && call.request.method === "HEAD")) return null;
      return mayExamine(call).then((isAllowed) => {
        if (isAllowed) return null;
        if (!isProbe(call.request)) refusals.add(1);
        return { policy: "block", reason };
      });
    },
  };
}
