// Makes one reference at the destination match the source, by a copy or a deletion. The rules for
// tag versions are in @sampan/oci, remote/tag-versions.ts.

import { type Env, err, ok } from "@sampan/env";
import { RateLimiter, Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { type Digest, formatReference, type RepositoryName, type Tag } from "@sampan/oci/model";
import {
  type CopyObserver,
  copyArtifact,
  createMountCache,
  createSpareRequests,
  type DeltaLink,
  type RemoteRepository,
} from "@sampan/oci/remote";
import { withSnapshot } from "../../../base/index.ts";
import {
  baseTagOf,
  hasCopies,
  lastPushMs,
  lazyTagOf,
  readTagState,
  resolveLazyTag,
} from "../../../content/index.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import { CopyRecords } from "../deletion/copy-records.ts";
import { replicateDeletion } from "../deletion/deletion.ts";
import type { Found } from "../deletion/ownership.core.ts";
import { TagSurvey } from "../deletion/tag-survey.ts";
import { destinationOf } from "../policies/filters.core.ts";
import { hostOf, projectsOf, type RuleSync } from "../rules/sync.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { isQueuePaused } from "../workers/queue.ts";
import { type Copied, nothingCopied, summaryOf } from "./copied.ts";
import {
  type CopyItem,
  type DeletionItem,
  type Item,
  isDigest,
  nameOf,
  referenceOf,
} from "./item.core.ts";
import { type LazyPush, pullLazyTag, pushLazyTag, type Replica } from "./lazy-tags.ts";
import { lookUp } from "./lookups.ts";
import { Owners } from "./owners.ts";
import { type Choice, choose, hasOtherReduction, withChoice } from "./platform-choice.ts";
import { PushOrder } from "./push-order.ts";
import type { Attempted, Sides } from "./sides.ts";
import {
  preferringLocal,
  selecting,
  withKnownReferrers,
  withPastVersions,
  withUpstream,
} from "./sources.ts";
import { checkUnchanged } from "./unchanged-tag.ts";
import { uploadSessions } from "./upload-sessions.ts";
import { carryingAges, hasLostToClock, type ReadWrite } from "./write-order.ts";
import { isVersionRefused } from "./wrong-clocks.core.ts";

export interface TransferRequest {
  readonly destination: RepositoryName;
  /** If true, a newer tag or deletion at the destination counts like any other, as in Harbor. */
  readonly overridesNewer: boolean;
  readonly executionId: number | undefined;
  readonly signal: AbortSignal;
}

export interface Transferred {
  /** What happened, for the task's log. */
  readonly summary: string;
  /** The digest that the reference had at the source, or null if nothing was copied. */
  readonly digest: Digest | null;
  readonly bytes: number;
  /** How much of `bytes` did not travel, because of deltas. */
  readonly savedBytes?: number;
}

interface TransferDeps {
  readonly store: Store;
  readonly sides: Sides;
  readonly lease: PolicyLease;
  readonly rules: RuleSync;
  readonly link: DeltaLink;
  /** The IDs of the remote registries that were last seen to store push times. */
  readonly storingPushTimes: Set<number>;
}

/** One attempt to transfer an item. */
interface Transfer extends TransferRequest {
  readonly remote: RegistryConnection;
  /** Set once a copy has read its manifest. */
  choice?: Choice;
  write?: ReadWrite;
  /** Set once the destination has the source's manifest under the reference. */
  replica?: Replica;
  /** Set once the transfer has moved the tag away from this digest at the destination. */
  replaced?: Digest;
  /**
   * Waits without any lock until the queue is running and `isReady` returns true. Returns false if there
   * was no need to wait.
   */
  wait(isReady: () => boolean): Promise<boolean>;
}

/** The references of one policy that are transferred at once. */
export const transfersAtOnce = 16;
const blobsAtOnce = 3;
/** Harbor's chunk size. */
const chunkBytes = 10 * 1024 * 1024;
const preparedMax = 10_000;
const pausedPollMs = 500;
/** Keeps the arrival times of two artifacts apart at a destination that counts milliseconds. */
const arrivalGapMs = 2;

const done = (summary: string) => ok<Transferred>({ summary, digest: null, bytes: 0 });

export class Transfers {
  readonly #env: Env;
  readonly #deps: TransferDeps;
  readonly #limiter: RateLimiter | null;
  readonly #owners: Owners;
  readonly #mounts = createMountCache();
  readonly #spareRequests = createSpareRequests();
  readonly #locks = new Semaphore(Number.POSITIVE_INFINITY, { perKeyMax: 1 });
  readonly #slots = new Semaphore(transfersAtOnce);
  readonly #prepared = new BoundedCache<RepositoryName, true>({ max: preparedMax });
  readonly #order = new PushOrder();
  readonly #manifestReads = new Semaphore(1);
  readonly #withoutReferrersApi = new WeakSet<ReadonlySet<string>>();
  /** By the signal of a run, and then by repository. */
  readonly #surveys = new WeakMap<AbortSignal, Map<RepositoryName, TagSurvey>>();
  #hasProbed = false;

  constructor(env: Env, deps: TransferDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#owners = new Owners(deps.store, deps.sides);
    const { speed } = deps.sides.policy;
    this.#limiter = speed > 0 ? new RateLimiter(env.clock, speed * 1024) : null;
  }

  /**
   * Call it with the items of a run, in the order in which they will start. Returns the function to call
   * when the run has ended.
   */
  announce(items: readonly Item[]): () => void {
    this.#order.add(
      items.flatMap((item) => {
        const destination = destinationOf(this.#deps.sides.policy, item.repository);
        const isArtifact = item.operation === "copy" && item.root === item.digest;
        return isArtifact && destination.ok ? [{ item, destination: destination.value }] : [];
      }),
    );
    return () => {
      for (const item of items) this.finish(item);
    };
  }

  /** Call it after the last attempt, so that newer artifacts can follow. */
  finish(item: Item): void {
    this.#order.finish(item);
  }

  /**
   * Transfers of one reference run one after the other. So do those of one image, because each of
   * them also writes the image's accessory tags, and those of `TAG` and `TAG-esgz`.
   */
  async run(item: Item, request: TransferRequest): Attempted<Transferred> {
    const { store, sides } = this.#deps;
    const { destination, signal } = request;
    const reference = baseTagOf(item.reference as Tag) ?? item.reference;
    const name = nameOf({ repository: destination, reference });
    const root = (item.operation === "copy" ? item.root : item.digest) ?? item.reference;
    const held: (() => void)[] = [];
    const unlock = () => {
      for (const release of held.splice(0).reverse()) release();
    };
    const lock = async () => {
      for (const key of [name, `${destination} ${root}`]) {
        await this.#locks.acquire(1, { key, signal });
        held.push(() => this.#locks.release(1, key));
      }
      await this.#slots.acquire(1, { signal });
      held.push(() => this.#slots.release());
    };
    const wait: Transfer["wait"] = async (isReady) => {
      for (let hasWaited = false; ; hasWaited = true) {
        const isPaused = await withSnapshot(store, isQueuePaused);
        if (!isPaused && isReady()) return hasWaited;
        unlock();
        if (isPaused) await this.#env.clock.sleep(pausedPollMs, signal);
        while (!isReady()) await this.#order.awaitProgress(item, signal);
        await lock();
      }
    };
    try {
      await lock();
      await wait(() => true);
      return await sides.connected(async (remote) => {
        const transfer: Transfer = { ...request, remote, wait };
        if (
          item.operation === "deletion" &&
          !(await this.#owners.check(item.repository, transfer)).ok
        )
          return done(`skipped: ${destination} holds the copies of another repository`);
        const moved = await (item.operation === "copy"
          ? this.#copy(item, transfer)
          : this.#delete(item, transfer));
        return moved.ok ? await this.#follow(item, transfer, moved.value) : moved;
      });
    } finally {
      unlock();
    }
  }

  /** Creates what is missing at the destination, and gives it the source's rules. Returns a warning. */
  async #prepare(item: CopyItem, { remote, destination, signal }: Transfer): Attempted<string> {
    const { sides, rules } = this.#deps;
    const isPull = sides.policy.direction === "pull";
    const projects = projectsOf(item.repository, destination);
    if (projects === null && isPull) {
      const message = `${destination} has no project; set the policy's destination namespace`;
      return err({ code: "refused", message });
    }
    const pair = projects && { ...projects, sides, remote, repository: destination, signal };
    const synced = pair === null ? ok("") : await rules.sync(pair);
    if (!synced.ok || isPull || this.#prepared.has(destination)) return synced;
    const prepared = await remote.prepareRepository(destination, signal);
    if (!prepared.ok) return prepared;
    this.#prepared.set(destination, true);
    return synced;
  }

  async #copy(item: CopyItem, transfer: Transfer): Attempted<Transferred> {
    const { sides } = this.#deps;
    const { destination } = transfer;
    const prepared = await this.#prepare(item, transfer);
    if (!prepared.ok) return prepared;
    const copied = await (sides.policy.direction === "push"
      ? this.#push(item, transfer)
      : this.#pull(item, transfer));
    if (copied.ok) {
      const { digest, bytes, savedBytes = 0 } = copied.value;
      const { choice } = transfer;
      if (choice?.type === "skipped") return done(`skipped: ${choice.note}`);
      if (choice && copied.value.outcome !== "kept")
        transfer.replica = { source: choice.digest, digest };
      const note = choice?.note && copied.value.outcome !== "kept" ? `; ${choice.note}` : "";
      const warning = prepared.value && `; warning: ${prepared.value}`;
      const summary = summaryOf(copied.value, sides.policy.override) + note + warning;
      return ok({ summary, digest: choice?.digest ?? digest, bytes, savedBytes });
    }
    const { code, side } = copied.error;
    if (code === "not-found" && side === "source") {
      return done("skipped: the source no longer has it, or the filters do not select it");
    }
    if (copied.error.status === 451 && side === "source")
      return done(`skipped: the source has blocked it: ${copied.error.message}`);
    // The project may have been deleted since it was prepared.
    this.#prepared.delete(destination);
    return copied;
  }

  /** Makes the name `TAG-esgz` follow the tag that has just been transferred. */
  async #follow(item: Item, transfer: Transfer, moved: Transferred): Attempted<Transferred> {
    const { store, sides } = this.#deps;
    const { policy, filters } = sides;
    const { remote, destination, signal, replica = null } = transfer;
    const base = item.reference as Tag;
    const name = isDigest(base) ? null : lazyTagOf(base);
    if (name === null) return ok(moved);
    const target = sides.destination(remote, destination, transfer.executionId);
    let { bytes } = moved;
    let note: Awaited<Attempted<string>> = ok("");
    if (policy.direction === "push") {
      const { repository } = item;
      const [lazy, own, isConverted] = await withSnapshot(store, (reader) =>
        Promise.all([
          resolveLazyTag(reader, repository, name),
          readTagState(reader, { repository, tag: name }),
          hasCopies(reader, repository),
        ]),
      );
      const stored = filters.tag(name) ? (own?.digest ?? null) : null;
      const records = this.#recordsOf(item, transfer);
      const send: LazyPush["send"] = async (digest, image) => {
        const sent = await this.#sendLazy(item, transfer, {
          name,
          digest,
          records: records.following(name, image),
        });
        if (sent.ok) bytes += sent.value;
        return sent;
      };
      note = await pushLazyTag({
        policy,
        base,
        name,
        lazy,
        stored,
        replica,
        replaced: transfer.replaced ?? null,
        hasCopies: isConverted,
        target,
        records,
        signal,
        send,
      });
    } else if (item.operation === "copy" && replica !== null && item.converted === replica.source) {
      const mayReplace = policy.override && filters.tag(name);
      note = await pullLazyTag(target, { name, replica: replica.digest, mayReplace }, signal);
    }
    if (!note.ok) return note;
    return ok({
      ...moved,
      bytes,
      summary: note.value === "" ? moved.summary : `${moved.summary}; ${note.value}`,
    });
  }

  /** Returns the bytes that it sent. The name gets no version, because the source has no such tag. */
  async #sendLazy(
    item: Item,
    { remote, destination, executionId, signal }: Transfer,
    {
      name,
      digest,
      records,
    }: { readonly name: Tag; readonly digest: Digest; readonly records: CopyRecords },
  ): Attempted<number> {
    const { sides } = this.#deps;
    const source = sides.source(remote, item.repository);
    const target = sides.destination(remote, destination, executionId);
    const { platforms = [] } = sides.policy;
    const needsWhole = await sides.needsWholeIndexes(item.repository, destination);
    const chosen = await choose({ source, target, platforms, needsWhole, signal }, digest);
    if (!chosen.ok) return chosen;
    const { type, content } = chosen.value;
    if (type === "skipped") return ok(0);
    const copied = await copyArtifact(
      {
        repository: withChoice(source, digest, chosen.value),
        reference: referenceOf(digest),
        platform: null,
        referrers: true,
        sparse: type === "full",
        signal,
      },
      {
        ...this.#uploadOptions(remote, destination),
        repository: records.recording(target, new Map()),
        reference: referenceOf(name),
        existing: "replace",
        assumeChildren: true,
      },
      this.#observer(destination),
    );
    if (!copied.ok) return copied;
    if (type === "reduced") await records.noteReduction(digest, content.digest);
    return ok(copied.value.bytes);
  }

  #observer(repository: RepositoryName): CopyObserver {
    const policy = this.#deps.sides.policy.name;
    return {
      planned() {},
      moved() {},
      finished() {},
      noDelta: ({ digest }, reason) =>
        this.#env.log.info("a layer travels whole", { policy, repository, digest, reason }),
    };
  }

  #uploadOptions(remote: RegistryConnection, destination: RepositoryName) {
    return {
      mountFrom: null,
      blobsAtOnce,
      spareRequests: this.#spareRequests,
      link: this.#deps.link,
      mounts: this.#mounts.forRepository(destination),
      sessions: uploadSessions(this.#deps, remote, destination),
      ...(this.#limiter === null ? {} : { limiter: this.#limiter }),
      ...(this.#deps.sides.policy.copyByChunk ? { chunkBytes } : {}),
    };
  }

  #push(item: CopyItem, transfer: Transfer): Attempted<Copied> {
    const { sides } = this.#deps;
    const { remote, destination, signal } = transfer;
    const read = new Map<string, Found>();
    const plain = sides.destination(remote, destination, transfer.executionId);
    const source = sides.source(remote, item.repository);
    const aged = transfer.overridesNewer
      ? plain
      : carryingAges(this.#env, { source, target: plain }, () => transfer.write);
    const target = this.#recordsOf(item, transfer).recording(
      this.#inOrder(aged, item, transfer),
      read,
    );
    return sides.withUpstream(item.repository, async (upstream) => {
      if (upstream === null) return await this.#send(item, transfer, { source, target, read });
      // An index that has already arrived must not cost the upstream's pull limit again.
      const found = await lookUp(plain, item.reference, signal);
      const hasArrived = found.ok && found.value !== null && found.value.digest === item.digest;
      const from = hasArrived
        ? { source, sparse: true }
        : { source: withUpstream(source, upstream, item) };
      return await this.#send(item, transfer, { ...from, target, read });
    });
  }

  async #pull(item: CopyItem, transfer: Transfer): Attempted<Copied> {
    const { sides } = this.#deps;
    const { remote, destination, signal } = transfer;
    const local = sides.destination(remote, destination, transfer.executionId);
    // One copy at a time fetches manifests. Otherwise a pull limit could end in the middle of every
    // index, and no run would make progress. Harbor and Sampan have no such limit.
    const releases: (() => void)[] = [];
    let turn: Promise<unknown> | null = null;
    const onPlanned = () => {
      turn = null;
      releases.pop()?.();
    };
    const beforeGet = async () => {
      if (remote.registry.type === "harbor") return;
      turn ??= this.#manifestReads
        .acquire(1, { signal })
        .then(() => releases.push(() => this.#manifestReads.release()));
      await turn;
    };
    let source = preferringLocal(sides.source(remote, item.repository), local, beforeGet);
    if (item.accessoryTags !== null) {
      source = withKnownReferrers(source, item.accessoryTags, this.#withoutReferrersApi);
    }
    if (!sides.policy.override && !sides.policy.platforms?.length && !isDigest(item.reference)) {
      const head = await source.headManifest(referenceOf(item.reference), signal);
      const found = await lookUp(local, item.reference, signal);
      const digest = head.ok ? head.value.digest : null;
      if (digest !== null && found.ok && (found.value?.digest ?? digest) !== digest) {
        const free = await this.#owners.check(item.repository, transfer);
        return free.ok ? ok({ ...nothingCopied, digest }) : free;
      }
    }
    const target = this.#inOrder(local, item, transfer);
    try {
      return await this.#send(item, transfer, { source, target, read: new Map(), onPlanned });
    } finally {
      onPlanned();
    }
  }

  async #send(
    item: CopyItem,
    transfer: Transfer,
    ends: {
      readonly source: RemoteRepository;
      readonly target: RemoteRepository;
      readonly read: Map<string, Found>;
      readonly sparse?: boolean;
      onPlanned?(): void;
    },
  ): Attempted<Copied> {
    const { sides } = this.#deps;
    const { policy, filters } = sides;
    const { remote, destination, overridesNewer, signal } = transfer;
    const isPinned = filters.hasLabels || (filters.hasKind && item.isImage !== null);
    const reference = referenceOf(item.reference);
    const source = selecting(ends.source, item, { isPinned, filters, read: ends.read });
    const choosing = {
      source,
      target: sides.destination(remote, destination),
      platforms: policy.platforms ?? [],
      needsWhole: await sides.needsWholeIndexes(item.repository, destination),
      signal,
    };
    let mayReplace = policy.override && !item.onlyAdds;
    const copy = async (carryTagVersion: boolean, from = source): Attempted<Copied> => {
      const chosen = await choose({ ...choosing, source: from }, item.reference);
      if (!chosen.ok) return chosen;
      transfer.choice = chosen.value;
      const { type, content, digest } = chosen.value;
      const readMs = this.#env.clock.monotonic();
      transfer.write = { tag: item.reference, digest, ageMsMin: content.ageMsMin, readMs };
      if (type === "skipped") return ok({ ...nothingCopied, digest });
      const claimed = await this.#owners.claim(item.repository, transfer, this.#deps.lease);
      if (!claimed.ok) return claimed;
      if (reference.type === "tag") ends.read.set(item.reference, content);
      const copied = await copyArtifact(
        {
          repository: withChoice(from, item.reference, chosen.value),
          reference,
          platform: null,
          referrers: true,
          sparse: ends.sparse === true || type === "full",
          ...(item.accessoryTags === null ? {} : { tags: item.accessoryTags }),
          signal,
        },
        {
          ...this.#uploadOptions(remote, destination),
          repository: ends.target,
          reference: reference.type === "tag" ? reference : null,
          existing: mayReplace ? "replace" : "keep",
          carryTagVersion,
          carryPushTime: true,
          assumeChildren: policy.direction === "push",
        },
        { ...this.#observer(destination), planned: () => ends.onPlanned?.() },
      );
      if (copied.ok && type === "reduced" && policy.direction === "push") {
        await this.#recordsOf(item, transfer).noteReduction(digest, content.digest);
      }
      return copied;
    };
    const { clock } = this.#env;
    let copied = await copy(true);
    if (!copied.ok && isVersionRefused(copied.error)) {
      copied = await copy(
        true,
        withPastVersions(source, () => clock.now()),
      );
    }
    const { choice } = transfer;
    if (!copied.ok || copied.value.outcome !== "kept" || !choice || choice.type === "skipped")
      return copied;
    if (choice.replaces !== undefined) {
      const found = await lookUp(choosing.target, item.reference, signal);
      if (!found.ok) return found;
      // The tag keeps its images, so this is no overwrite that the policy would have to allow.
      if (found.value?.digest === choice.replaces) {
        mayReplace = true;
        return await copy(false);
      }
    }
    // A change of the platforms gives the tag another digest, but no newer version.
    const mayBeOutdated =
      policy.override &&
      (choice.content.tagVersion ?? 0) < policy.updatedMs &&
      policy.updatedMs > policy.createdMs;
    const isForced =
      (overridesNewer && !choice.isReplica) ||
      (mayBeOutdated && (await hasOtherReduction(choosing, item.reference, choice)));
    if (isForced) return await copy(false);
    if (!policy.override || item.onlyAdds) return copied;
    const policyCreatedMs = policy.createdMs;
    const hasLost = await hasLostToClock(this.#env, choosing, { item, choice, policyCreatedMs });
    if (!hasLost.ok) return hasLost;
    return hasLost.value ? await copy(false) : copied;
  }

  /**
   * Returns a target that holds back the item's own manifest, which is pushed last, while the queue is
   * paused. If the push time cannot be stored with it, it also waits for the older artifacts.
   */
  #inOrder(target: RemoteRepository, item: CopyItem, transfer: Transfer): RemoteRepository {
    const { sides, storingPushTimes } = this.#deps;
    const { policy } = sides;
    const { signal } = transfer;
    const isPull = policy.direction === "pull";
    let wasMissing = true;
    let before: Digest | null = null;
    const headManifest: RemoteRepository["headManifest"] = async (reference, abort) => {
      const head = await target.headManifest(reference, abort);
      if (!head.ok || isPull) return head;
      this.#hasProbed = true;
      if (head.value.pushedMs === undefined) storingPushTimes.delete(policy.registryId);
      else storingPushTimes.add(policy.registryId);
      return head;
    };
    return {
      ...target,
      async headManifest(reference, abort) {
        const head = await headManifest(reference, abort);
        if (formatReference(reference) !== item.reference) return head;
        wasMissing = !head.ok;
        before = head.ok ? head.value.digest : null;
        return head;
      },
      putManifest: async (reference, content, abort, options) => {
        const put = () => target.putManifest(reference, content, abort, options);
        const { choice } = transfer;
        const own = isDigest(item.reference) ? choice?.content.digest : item.reference;
        if (formatReference(reference) !== own) return await put();
        const storesTime = () =>
          options?.pushedMs !== undefined && (isPull || storingPushTimes.has(policy.registryId));
        const hasWaited = await transfer.wait(() => storesTime() || this.#order.isNext(item));
        if (hasWaited && reference.type === "tag") {
          const source = sides.source(transfer.remote, item.repository);
          const mustBeFree = (!policy.override || item.onlyAdds === true) && wasMissing;
          const copy = { item, choice, bytes: content.bytes, mustBeFree };
          const unchanged = await checkUnchanged({ source, target }, copy, signal);
          if (!unchanged.ok) return unchanged;
        }
        const pushed = await put();
        if (pushed.ok && before !== null && before !== choice?.content.digest)
          transfer.replaced = before;
        if (pushed.ok && !isPull && !this.#hasProbed) await headManifest(reference, signal);
        if (!storesTime()) await this.#env.clock.sleep(arrivalGapMs, signal);
        return pushed;
      },
    };
  }

  async #delete(item: DeletionItem, transfer: Transfer): Attempted<Transferred> {
    const { store, sides } = this.#deps;
    const { remote, destination, signal } = transfer;
    const { repository } = item;
    const surveys = this.#surveys.get(signal) ?? new Map<RepositoryName, TagSurvey>();
    const survey = surveys.get(destination) ?? new TagSurvey(this.#env.clock);
    this.#surveys.set(signal, surveys.set(destination, survey));
    const deletion = {
      policy: sides.policy,
      source: sides.source(remote, item.repository),
      target: sides.destination(remote, destination, transfer.executionId),
      records: this.#recordsOf(item, transfer),
      survey,
      listArtifacts:
        remote.registry.type === "harbor" ? () => remote.listArtifacts(destination, signal) : null,
      nowMs: this.#env.clock.now(),
      arrivedMs: (digest: Digest) =>
        withSnapshot(store, (reader) => lastPushMs(reader, { repository, digest })),
      signal,
    };
    const deleted = await replicateDeletion(deletion, item);
    return deleted.ok ? done(deleted.value) : deleted;
  }

  #recordsOf(item: Item, { remote, destination }: Transfer): CopyRecords {
    const { store, lease, sides } = this.#deps;
    const route = { source: item.repository, host: hostOf(remote), destination };
    return new CopyRecords({ store, lease, policy: sides.policy }, route);
  }
}
