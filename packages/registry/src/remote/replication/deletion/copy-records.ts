// Records what a push policy writes at its destination, so that it never deletes anything else.

import { err, ok } from "@sampan/env";
import type { Entry, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  computeDigest,
  type Digest,
  formatReference,
  parseDigest,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { scanPages, snapshotPerRead, withSnapshot } from "../../../base/index.ts";
import { manifestLinks, tagRecords } from "../../../content/index.ts";
import { destinationOf, subjectOfTag } from "../policies/filters.core.ts";
import type { Policy } from "../policies/policy.core.ts";
import { isDigest, referenceOf } from "../transfer/item.core.ts";
import type { Answer } from "../transfer/lookups.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { isRepaired, policyCopies, type StoredCopy } from "./copies.store.ts";
import { type CopyRecord, type Found, isOwnCopy, recordOfPresent } from "./ownership.core.ts";

interface Deps {
  readonly store: Store;
  readonly lease: PolicyLease;
  readonly policy: Policy;
}

/** Where a copy comes from and where it goes. */
interface Route {
  readonly source: RepositoryName;
  readonly host: string;
  readonly destination: RepositoryName;
  readonly lazy?: { readonly name: Tag; readonly image: Digest };
}

/** What the destination has under a reference. It is `unknown` if the destination refuses to tell. */
type Presence = Found | "absent" | "unknown";

const readAtOnce = 200;
/** After more changes of the platforms, the oldest reduced index stays at the destination. */
const reductionsMax = 8;

/** The records of one repository at the destination. */
export class CopyRecords {
  readonly #deps: Deps;
  readonly #route: Route;

  constructor(deps: Deps, route: Route) {
    this.#deps = deps;
    this.#route = route;
  }

  #idOf(reference: string) {
    return { policy: this.#deps.policy.id, repository: this.#route.destination, reference };
  }

  #read(reference: string): Promise<StoredCopy | null> {
    return withSnapshot(this.#deps.store, (at) => policyCopies.get(at, this.#idOf(reference)));
  }

  async find(reference: string): Promise<CopyRecord | null> {
    return this.#atHost(await this.#read(reference));
  }

  #atHost(record: StoredCopy | null): CopyRecord | null {
    if (record?.host !== this.#route.host || record.digest === undefined) return null;
    return { ...record, digest: record.digest };
  }

  /** Returns true if `spareCopies` has marked the reference. The mark counts at any host. */
  async isSpared(reference: string): Promise<boolean> {
    return (await this.#read(reference))?.isSpared === true;
  }

  /** Removes the mark if the source has the reference again. */
  async #unspare(reference: string): Promise<void> {
    const id = this.#idOf(reference);
    await this.#deps.lease.write(async (transaction) => {
      const record = await policyCopies.get(transaction, id);
      if (record?.isSpared && !isRepaired(record) && (await isAtSource(transaction, record)))
        policyCopies.put(transaction, id, { ...record, isSpared: false });
    });
  }

  /** Null deletes the record. */
  save(reference: string, record: CopyRecord | null): Promise<void> {
    const { source, host, lazy } = this.#route;
    const follows = lazy?.name === reference ? { follows: lazy.image } : {};
    const id = this.#idOf(reference);
    return this.#deps.lease.write((transaction) =>
      record === null
        ? policyCopies.delete(transaction, id)
        : policyCopies.put(transaction, id, { ...record, ...follows, source, host, reference }),
    );
  }

  /** Links an index to the policy's reduced copy, so that a deletion of the index finds the copy. */
  async noteReduction(index: Digest, reduced: Digest): Promise<void> {
    const [link, copy] = await Promise.all([this.find(index), this.find(reduced)]);
    if (copy === null || (copy.reducedFrom === index && link?.reductions?.includes(reduced)))
      return;
    const reductions = [...new Set([reduced, ...(link?.reductions ?? [])])].slice(0, reductionsMax);
    await Promise.all([
      this.save(index, { digest: reduced, reductions }),
      this.save(reduced, { ...copy, reducedFrom: index }),
    ]);
  }

  /** Returns a view whose records of the name `TAG-esgz` say which image it was written for. */
  following(name: Tag, image: Digest): CopyRecords {
    return new CopyRecords(this.#deps, { ...this.#route, lazy: { name, image } });
  }

  /**
   * Returns the target of one copy, which records each manifest before it is pushed. `read` has the state
   * at the source of each reference that the copy has read.
   */
  recording(target: RemoteRepository, read: ReadonlyMap<string, Found>): RemoteRepository {
    const seen = new Map<string, Presence>();
    const headManifest: RemoteRepository["headManifest"] = async (reference, signal) => {
      const name = formatReference(reference);
      let head = await target.headManifest(reference, signal);
      if (head.ok && head.value.digest === null && reference.type === "tag") {
        const content = await target.getManifest(reference, signal);
        head = content.ok ? { ok: true, value: { ...content.value, size: null } } : content;
      }
      const digest = reference.type === "digest" ? reference.digest : head.ok && head.value.digest;
      if (!head.ok && head.error.code === "not-found") seen.set(name, "absent");
      if (!head.ok || !digest) return head;
      const found = { ...head.value, digest };
      seen.set(name, found);
      const source = read.get(name);
      if (source?.digest === digest) await this.#notePresent(name, { source, found });
      return head;
    };
    // A first HEAD may have failed only because the repository did not exist yet.
    const presenceOf = async (name: string, signal?: AbortSignal): Answer<Presence> => {
      const head = seen.has(name) ? null : await headManifest(referenceOf(name), signal);
      if (head?.ok === false && isTemporary(head.error)) return err(head.error);
      return ok(seen.get(name) ?? "unknown");
    };
    return {
      ...target,
      headManifest,
      putManifest: async (reference, content, signal, options) => {
        const put = () => target.putManifest(reference, content, signal, options);
        const name = formatReference(reference);
        const digest =
          reference.type === "digest" ? reference.digest : computeDigest(content.bytes);
        const named = await presenceOf(name, signal);
        if (!named.ok) return named;
        const before = typeof named.value === "string" ? undefined : named.value.digest;
        if (before === digest) return await put();
        const held = reference.type === "digest" ? named : await presenceOf(digest, signal);
        if (!held.ok) return held;
        const saves: [string, CopyRecord][] = held.value === "absent" ? [[digest, { digest }]] : [];
        if (typeof held.value !== "string") {
          const source = { digest, ...(read.get(name) ?? {}) };
          await this.#notePresent(digest, { source, found: held.value });
        }
        // A tag cannot already point to a manifest that is absent.
        if (reference.type === "tag" && (named.value !== "unknown" || held.value === "absent")) {
          const wasOwn = before !== undefined && isOwnCopy(await this.find(name), before);
          const isForced = options?.tagVersion === undefined;
          saves.push([name, { digest, isForced, ...(wasOwn ? { previous: before } : {}) }]);
        }
        await Promise.all(saves.map(([each, record]) => this.save(each, record)));
        return await put();
      },
    };
  }

  async #notePresent(
    reference: string,
    sides: { readonly source: Found; readonly found: Found },
  ): Promise<void> {
    const stored = await this.#read(reference);
    if (isRepaired(stored)) return;
    const before = this.#atHost(stored);
    if (before?.isSpared)
      for (const each of new Set([reference, before.digest])) await this.#unspare(each);
    const record = recordOfPresent(this.#deps.policy, before, sides);
    if (record === null) return;
    // The manifest of a tag belongs to the same site as the tag, unless it has a record of its own.
    const { digest } = record;
    const manifest = reference === digest ? null : await this.#read(digest);
    const isNewManifest =
      reference !== digest && !isRepaired(manifest) && this.#atHost(manifest) === null;
    const references = isNewManifest ? [reference, digest] : [reference];
    await Promise.all(references.map((each) => this.save(each, record)));
  }
}

/** Returns the source's index for each of the destination's digests that is a reduced copy of one. */
export async function findReducedFrom(
  store: Store,
  { policy, destination }: Pick<Deps, "policy"> & Pick<Route, "destination">,
  digests: readonly string[],
): Promise<Map<string, Digest>> {
  const origins = new Map<string, Digest>();
  const find = async (reader: Reader, digest: string) => {
    const record = await policyCopies.get(reader, {
      policy: policy.id,
      repository: destination,
      reference: digest,
    });
    if (record?.reducedFrom !== undefined) origins.set(digest, record.reducedFrom);
  };
  for (let start = 0; start < digests.length; start += readAtOnce) {
    const some = digests.slice(start, start + readAtOnce).filter((each) => parseDigest(each).ok);
    await withSnapshot(store, (reader) => Promise.all(some.map((each) => find(reader, each))));
  }
  return origins;
}

/** The copy fails and is repeated, because a copy without a record could never be deleted. */
const isTemporary = ({ status }: RemoteFailure): boolean =>
  status === 429 || (status >= 500 && status !== 501);

/** Keeps the policies from replicating the deletions that this transaction makes or starts. */
export async function spareCopies(
  transaction: Transaction,
  policies: readonly Policy[],
  {
    repository: source,
    references,
  }: { readonly repository: RepositoryName; readonly references: readonly string[] },
): Promise<void> {
  for (const policy of policies) {
    const destination = destinationOf(policy, source);
    if (!destination.ok) continue;
    const spare = async (reference: string) => {
      const id = { policy: policy.id, repository: destination.value, reference };
      const record = await policyCopies.get(transaction, id);
      // A policy that is older than the records also deletes copies that have none.
      if (record !== null || !policy.hasCopyRecords)
        policyCopies.put(transaction, id, { ...record, source, reference, isSpared: true });
    };
    await Promise.all(references.map(spare));
  }
}

/** Deletes the record of a reference that the source has deleted, if that deletion is not replicated. */
export function forgetCopy(
  transaction: Transaction,
  policy: Policy,
  { repository, reference }: { readonly repository: RepositoryName; readonly reference: string },
): void {
  const destination = destinationOf(policy, repository);
  if (destination.ok)
    policyCopies.delete(transaction, {
      policy: policy.id,
      repository: destination.value,
      reference,
    });
}

/**
 * Deletes the records of the references that the source no longer has. Only for a policy that replicates no
 * deletions: a queued deletion still needs its record.
 */
export async function sweepCopies(
  { store, lease, policy }: Deps,
  signal: AbortSignal,
): Promise<void> {
  const options = { limit: readAtOnce, keysOnly: true, signal };
  const range = policyCopies.range({ policy: policy.id });
  for await (const page of scanPages(snapshotPerRead(store), range, options)) {
    await lease.write(async (transaction) => {
      const sweep = async ({ key }: Entry) => {
        const id = policyCopies.idOf(key);
        const record = await policyCopies.get(transaction, id);
        if (record !== null && !isRepaired(record) && !(await isAtSource(transaction, record)))
          policyCopies.delete(transaction, id);
      };
      await Promise.all(page.map(sweep));
    });
  }
  signal.throwIfAborted();
}

/**
 * The tag that lists the referrers of a manifest may exist only at the destination. So does `TAG-esgz`, which
 * must move if its tag is ever pushed again.
 */
async function isAtSource(
  reader: Reader,
  { source, reference, reducedFrom, follows }: StoredCopy,
): Promise<boolean> {
  if (follows !== undefined) return true;
  const digest: Digest | null = isDigest(reference)
    ? (reducedFrom ?? reference)
    : subjectOfTag(reference);
  if (digest !== null && (await manifestLinks.has(reader, { repository: source, digest })))
    return true;
  return (
    !isDigest(reference) &&
    (await tagRecords.has(reader, { repository: source, tag: reference as Tag }))
  );
}
