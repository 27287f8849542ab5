// Records what registries have served without credentials, so that a node can keep serving it while
// a registry is down: manifests, tags, small blobs, and the fact that a large blob is public.
// Nothing is recorded for a client with credentials, and a definite refusal deletes what it may
// apply to.

import type { Clock } from "@sampan/env";
import { type Digest, type Manifest, parseDigest, parseManifest } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import type { RecordStore } from "./record-files.ts";
import { elapsedSince, mayDelete, needsRestamp } from "./record-times.ts";
import { isDefinite, isDenial, isLoginRequired } from "./refusals.ts";
import { canonicalName, type Repository } from "./registry-location.ts";
import type { Caller, FoundManifest, ManifestRequest, Refusal } from "./source.ts";

export interface PublicRecord {
  readonly type: "blob" | "manifest" | "tag";
  /** `registry/repository`. */
  readonly repository: string;
  /** The tag, or else the digest. */
  readonly reference: string;
  readonly digest: Digest;
  readonly bytes: number;
  /** Empty for a blob. */
  readonly mediaType: string;
  /** Null for a tag, for a large blob, and after only a HEAD request. */
  readonly content: Uint8Array | null;
  /** True if the registry has passed the proof of possession for this blob. */
  readonly proved: boolean;
  /** The time of the last anonymous request that succeeded. */
  readonly confirmedMs: number;
  /** True while the registry has deleted or blocked it, as far as a supernode knows. */
  readonly isSuspended?: boolean;
  /** True for a tag from a supernode that does not say whether it has asked the registry. */
  readonly isHearsay?: boolean;
}

/** A manifest that has a tag or no recorded index, or a blob that no recorded manifest names. */
export interface PublicImage extends Repository {
  readonly digest: string;
  readonly isBlob: boolean;
  /** The time since the last anonymous request that succeeded. */
  readonly agoMs: number;
}

export type ImageName = Omit<PublicImage, "agoMs">;

export function imageKey(image: ImageName): string {
  return `${canonicalName(image)} ${image.isBlob ? "blob" : "manifest"} ${image.digest}`;
}

export interface TagName extends Repository {
  readonly tag: string;
}

/** What a tag resolved to, `agoMs` ago. */
export interface ResolvedTag extends TagName {
  readonly digest: string;
  readonly mediaType: string;
  readonly agoMs: number;
}

export type MovedTag = Omit<ResolvedTag, "digest" | "mediaType">;

export function tagKey(name: TagName): string {
  return `${canonicalName(name)}:${name.tag}`;
}

type Check = () => Promise<void>;

export interface PublicContentOptions {
  /** How long content is served after its registry last served it. Null turns recording off. */
  readonly maxAgeMs: number | null;
  /** The same for resolving a tag, capped by `maxAgeMs`. With null, only digests are served. */
  readonly tagMaxAgeMs: number | null;
}

export interface BlobFacts {
  readonly bytes: number;
  readonly content: Uint8Array | null;
}

/** Beyond either limit, the least recently confirmed records are evicted. */
export const recordsMax = 10_000;
export const contentBytesMax = 16 * 1024 * 1024;
/** A record of which only the time has changed is written once in each period of this length. */
const rewriteMs = 60_000;

export class PublicContent {
  readonly clock: Clock;
  readonly #store: RecordStore<PublicRecord> | null;
  readonly #options: PublicContentOptions;
  /** Least recently confirmed first. */
  readonly #records = new Map<string, PublicRecord>();
  /** The repositories that are being checked, each with the check that runs next. */
  readonly #hidden = new Map<string, Check | null>();
  #contentBytes = 0;

  /** Without a store, the records last as long as the process. */
  constructor(
    clock: Clock,
    store: RecordStore<PublicRecord> | null,
    options: PublicContentOptions,
  ) {
    this.clock = clock;
    this.#store = store;
    this.#options = options;
    const loaded = [...(store?.loaded ?? [])].sort((a, b) => a.confirmedMs - b.confirmedMs);
    for (const record of loaded) {
      this.#records.set(keyOf(record), record);
      this.#contentBytes += record.content?.length ?? 0;
      if (needsRestamp(clock, record.confirmedMs))
        this.#put({ ...record, confirmedMs: clock.now() });
    }
    this.#evict();
  }

  /** `content`, if any, must match the digest. */
  addBlob(wanted: BlobRequest, { bytes, content }: BlobFacts): void {
    const { digest } = wanted;
    this.#add(wanted, { type: "blob", reference: digest, digest, bytes, mediaType: "", content });
  }

  addManifest(wanted: ManifestRequest, found: FoundManifest): void {
    const digest = parseDigest(found.digest);
    if (!digest.ok) return;
    const { bytes, content, mediaType } = found;
    const facts = { digest: digest.value, bytes, mediaType };
    this.#add(wanted, { ...facts, type: "manifest", reference: digest.value, content });
    // Another node's record may be outdated, so it neither adds, renews nor replaces a tag.
    if (parseDigest(wanted.reference).ok || found.freshness === "recalled") return;
    const tag = { ...facts, type: "tag", reference: wanted.reference, content: null } as const;
    this.#add(wanted, found.freshness === "unknown" ? { ...tag, isHearsay: true } : tag);
  }

  /** Adds verified content to a blob's record, without confirming that the blob is still public. */
  addContent(wanted: BlobRequest, content: Uint8Array): void {
    const known = this.#get(wanted, "blob", wanted.digest);
    if (known?.content === null) this.#put({ ...known, bytes: content.length, content });
  }

  markProved(wanted: BlobRequest): void {
    const known = this.#get(wanted, "blob", wanted.digest);
    if (known?.proved === false) this.#put({ ...known, proved: true });
  }

  findBlob(wanted: BlobRequest, { evenSuspended = false } = {}): PublicRecord | null {
    if (this.#hidden.has(canonicalName(wanted))) return null;
    const found = this.#unexpired(this.#get(wanted, "blob", wanted.digest), this.#options.maxAgeMs);
    return found?.isSuspended && !evenSuspended ? null : found;
  }

  findManifest(wanted: ManifestRequest, { evenSuspended = false } = {}): FoundManifest | null {
    if (this.#hidden.has(canonicalName(wanted))) return null;
    const { maxAgeMs, tagMaxAgeMs } = this.#options;
    let { reference } = wanted;
    if (!parseDigest(reference).ok) {
      const tag = this.#unexpired(this.#get(wanted, "tag", reference), tagMaxAgeMs);
      if (tag === null || !accepts(wanted.accept, tag.mediaType)) return null;
      if (this.#unexpired(tag, maxAgeMs) === null) return null;
      reference = tag.digest;
    }
    const found = this.#unexpired(this.#get(wanted, "manifest", reference), maxAgeMs);
    if (found === null || (found.isSuspended && !evenSuspended)) return null;
    if (found.content === null && !wanted.head) return null;
    const { bytes, content, digest, mediaType } = found;
    return { bytes, digest, mediaType, content: wanted.head ? null : content };
  }

  /** Returns the records of the repository's manifests that may be served by digest. */
  findManifests(of: Repository): PublicRecord[] {
    if (this.#hidden.has(canonicalName(of))) return [];
    return this.#recordsOf(of).filter((one) => {
      return (
        one.type === "manifest" && !one.isSuspended && this.#unexpired(one, this.#options.maxAgeMs)
      );
    });
  }

  /** Returns true if the repository has a record of this tag or digest, even an expired one. */
  has(caller: Caller, reference: string): boolean {
    return (["tag", "manifest", "blob"] as const).some((type) => {
      return this.#get(caller, type, reference) !== undefined;
    });
  }

  digestOfTag(caller: Caller, tag: string): Digest | undefined {
    return this.#get(caller, "tag", tag)?.digest;
  }

  /** Returns the record of a tag, even an expired one. */
  findTag(name: TagName): ResolvedTag | undefined {
    const record = this.#get(name, "tag", name.tag);
    return record && this.#resolvedTagOf(record);
  }

  /** Returns the tags that would be served in an outage, and whose age is known. */
  tags(): ResolvedTag[] {
    return [...this.#records.values()]
      .filter((one) => one.type === "tag" && this.#unexpired(one, this.#options.tagMaxAgeMs))
      .filter((one) => !one.isHearsay)
      .map((one) => this.#resolvedTagOf(one));
  }

  /** Deletes an older record of the tag that has another digest. Its image stays available by digest. */
  tagMoved(moved: MovedTag, isCurrent: (digest: string) => boolean): void {
    const known = this.#get(moved, "tag", moved.tag);
    if (known === undefined || isCurrent(known.digest)) return;
    if (this.#originOf(known).agoMs >= moved.agoMs) this.#delete(known);
  }

  #resolvedTagOf(record: PublicRecord): ResolvedTag {
    const { digest, mediaType, reference: tag } = record;
    return { ...this.#originOf(record), tag, digest, mediaType };
  }

  #originOf({ confirmedMs, repository }: PublicRecord): Repository & { readonly agoMs: number } {
    const [registry = "", ...path] = repository.split("/");
    const agoMs = Math.max(Math.ceil(elapsedSince(this.clock, confirmedMs)), 0);
    return { registry, repository: path.join("/"), agoMs };
  }

  /** Returns true if the record of any repository has this content. */
  hasContent(digest: Digest): boolean {
    for (const record of this.#records.values()) {
      if (record.digest === digest && record.content !== null) return true;
    }
    return false;
  }

  /** Returns the unexpired images, even if suspended: manifests before blobs, and the latest first. */
  images(of?: Repository): PublicImage[] {
    return this.#list(rootsOf, of);
  }

  /** Also returns the images of each index, because a pull policy can block one of them alone. */
  imagesAndChildren(of?: Repository): PublicImage[] {
    return this.#list((records) => {
      const roots = new Set(rootsOf(records));
      return records.filter((one) => one.type === "manifest" || roots.has(one));
    }, of);
  }

  isSuspended(image: ImageName): boolean {
    return this.#recordOf(image)?.isSuspended === true;
  }

  /** Returns false if nothing has changed. An image's layers stay available to running containers. */
  setSuspended(image: ImageName, isSuspended: boolean): boolean {
    const known = this.#recordOf(image);
    if (known === undefined || this.isSuspended(image) === isSuspended) return false;
    this.#put({ ...known, isSuspended });
    return true;
  }

  #recordOf(image: ImageName): PublicRecord | undefined {
    return this.#get(image, image.isBlob ? "blob" : "manifest", image.digest);
  }

  #list(select: typeof rootsOf, of?: Repository): PublicImage[] {
    const all = of === undefined ? [...this.#records.values()] : this.#recordsOf(of);
    const chosen = select(all.filter((one) => this.#unexpired(one, this.#options.maxAgeMs)));
    const images = chosen.reverse().map((one) => {
      return { ...this.#originOf(one), digest: one.digest, isBlob: one.type === "blob" };
    });
    return images.sort((a, b) => Number(a.isBlob) - Number(b.isBlob));
  }

  /** Serves nothing of the repository until `check` ends. If another check runs, it waits or is skipped. */
  async whileHidden(of: Repository, check: Check, ifBusy: "wait" | "skip"): Promise<void> {
    const name = canonicalName(of);
    const isBusy = this.#hidden.has(name);
    if (!isBusy || ifBusy === "wait") this.#hidden.set(name, check);
    if (isBusy) return;
    try {
      for (let next = this.#hidden.get(name); next; next = this.#hidden.get(name)) {
        this.#hidden.set(name, null);
        await next();
      }
    } finally {
      this.#hidden.delete(name);
    }
  }

  /** Deletes the records of the refused tag or digest. See public-recheck.ts for the other images. */
  refused(caller: Caller, reference: string, refusal: Refusal): void {
    const { status } = refusal;
    if (isLoginRequired(refusal)) this.removeRegistry(caller);
    // A wrong password or an expired token says nothing about the content.
    if (!isDefinite(refusal) || (status === 401 && caller.credential !== "")) return;
    const digest = parseDigest(reference).ok ? reference : this.digestOfTag(caller, reference);
    if (digest === undefined) return;
    if (isDenial(refusal) && caller.credential === "")
      this.#deleteUnshared(this.#recordsOf(caller), digest);
    else this.#deleteImage(this.#recordsOf(caller), digest);
  }

  /** Returns false if the image had no record. */
  removeImage({ digest, isBlob, ...of }: ImageName): boolean {
    if (this.#get(of, isBlob ? "blob" : "manifest", digest) === undefined) return false;
    this.#deleteUnshared(this.#recordsOf(of), digest);
    return true;
  }

  /** Deletes a manifest or blob, its tags, and the parts that no other image uses. */
  #deleteUnshared(records: readonly PublicRecord[], digest: string): void {
    const manifests = records.filter(({ type }) => type === "manifest");
    const uses = new Map<string, string[]>(manifests.map((one) => [one.digest, referencesOf(one)]));
    const kept = new Set<string>(rootsOf(records).map((one) => one.digest));
    kept.delete(digest);
    for (const parent of kept) {
      for (const part of uses.get(parent) ?? []) if (part !== digest) kept.add(part);
    }
    for (const record of records) if (!kept.has(record.digest)) this.#delete(record);
  }

  removeRepository(of: Repository): void {
    for (const record of this.#recordsOf(of)) this.#delete(record);
  }

  /** Deletes the records of all repositories in the registry of this one. */
  removeRegistry(of: Repository): void {
    const prefix = `${canonicalName(of).split("/", 1)[0]}/`;
    for (const record of this.#records.values()) {
      if (record.repository.startsWith(prefix)) this.#delete(record);
    }
  }

  /** Deletes every record of these digests, in all repositories. */
  remove(digests: ReadonlySet<Digest>): void {
    for (const record of this.#records.values())
      if (digests.has(record.digest)) this.#delete(record);
  }

  /** Returns the children or blobs of each manifest whose content is recorded. */
  partsByManifest(): [Digest, Digest[]][] {
    return [...this.#records.values()]
      .filter(({ type, content }) => type === "manifest" && content !== null)
      .map((record) => [record.digest, referencesOf(record)]);
  }

  /** Deletes a manifest, its tags and children, and the blobs that no other manifest uses. */
  #deleteImage(records: readonly PublicRecord[], digest: string): void {
    const manifests = records.filter(({ type }) => type === "manifest");
    const uses = new Map<string, string[]>(manifests.map((one) => [one.digest, referencesOf(one)]));
    const doomed = new Set([digest]);
    for (const parent of doomed) for (const child of uses.get(parent) ?? []) doomed.add(child);
    const used = new Set([...uses].flatMap(([user, parts]) => (doomed.has(user) ? [] : parts)));
    used.delete(digest);
    for (const record of records) {
      const isShared = record.type === "blob" && used.has(record.digest);
      if (doomed.has(record.digest) && !isShared) this.#delete(record);
    }
  }

  #add(caller: Caller, facts: Omit<PublicRecord, "repository" | "proved" | "confirmedMs">): void {
    if (this.#options.maxAgeMs === null) return;
    const known = this.#get(caller, facts.type, facts.reference);
    const same = known?.digest === facts.digest && known.bytes === facts.bytes ? known : null;
    // The copy does not keep a larger buffer alive.
    const content = same?.content ?? (facts.content && new Uint8Array(facts.content));
    if (caller.credential === "") {
      const repository = canonicalName(caller);
      const proved = same?.proved ?? false;
      this.#put({ ...facts, repository, content, proved, confirmedMs: this.clock.now() });
    } else if (same !== null) this.#put({ ...same, content });
    // The tag has moved, and its new target is not known to be public.
    else if (known !== undefined) this.#delete(known);
  }

  #put(record: PublicRecord): void {
    const key = keyOf(record);
    const known = this.#records.get(key);
    if (known?.confirmedMs !== record.confirmedMs) this.#records.delete(key);
    this.#records.set(key, record);
    this.#contentBytes += (record.content?.length ?? 0) - (known?.content?.length ?? 0);
    if (known === undefined || summaryOf(known) !== summaryOf(record)) {
      this.#store?.save(key, record);
    }
    this.#evict();
  }

  #evict(): void {
    for (const oldest of this.#records.values()) {
      const fits = this.#records.size <= recordsMax && this.#contentBytes <= contentBytesMax;
      if (fits && !mayDelete(this.clock, oldest.confirmedMs, this.#options.maxAgeMs)) return;
      this.#delete(oldest);
    }
  }

  #delete(record: PublicRecord): void {
    const key = keyOf(record);
    this.#records.delete(key);
    this.#contentBytes -= record.content?.length ?? 0;
    this.#store?.save(key, null);
  }

  #recordsOf(of: Repository): PublicRecord[] {
    const name = canonicalName(of);
    return [...this.#records.values()].filter((one) => one.repository === name);
  }

  #get(of: Repository, type: PublicRecord["type"], reference: string): PublicRecord | undefined {
    return this.#records.get(keyOf({ type, repository: canonicalName(of), reference }));
  }

  #unexpired(record: PublicRecord | undefined, maxAgeMs: number | null): PublicRecord | null {
    if (record === undefined || maxAgeMs === null) return null;
    return elapsedSince(this.clock, record.confirmedMs) < maxAgeMs ? record : null;
  }
}

export function keyOf(record: Pick<PublicRecord, "type" | "repository" | "reference">): string {
  return `${record.type} ${record.repository} ${record.reference}`;
}

/** A record is written again only if this changes. */
function summaryOf(record: PublicRecord): string {
  const { bytes, confirmedMs, content, digest, isHearsay, isSuspended, proved } = record;
  const period = Math.floor(confirmedMs / rewriteMs);
  return [digest, bytes, content !== null, proved, isSuspended, isHearsay, period].join();
}

/** Returns the manifests and blobs that have a tag, or that no manifest of their repository names. */
function rootsOf(records: readonly PublicRecord[]): PublicRecord[] {
  const parts = new Set<string>();
  for (const one of records) {
    if (one.type !== "manifest") continue;
    for (const part of referencesOf(one)) parts.add(`${one.repository} ${part}`);
  }
  for (const one of records)
    if (one.type === "tag") parts.delete(`${one.repository} ${one.digest}`);
  return records.filter(
    (one) => one.type !== "tag" && !parts.has(`${one.repository} ${one.digest}`),
  );
}

/** The images are listed every few seconds, and each manifest is parsed only once. */
const parsedManifests = new WeakMap<Uint8Array, Manifest | null>();

/** Returns null if the record has no content, or an invalid one. */
export function manifestOf({ content, mediaType }: PublicRecord): Manifest | null {
  if (content === null) return null;
  if (!parsedManifests.has(content)) {
    const parsed = parseManifest(content, mediaType);
    parsedManifests.set(content, parsed.ok ? parsed.value : null);
  }
  return parsedManifests.get(content) ?? null;
}

function referencesOf(record: PublicRecord): Digest[] {
  const manifest = manifestOf(record);
  if (manifest === null) return [];
  const parts =
    manifest.type === "index" ? manifest.children : [manifest.config, ...manifest.layers];
  return parts.map(({ digest }) => digest);
}

export function accepts(accept: string, mediaType: string): boolean {
  const bare = (type: string): string => type.replace(/;.*/, "").trim().toLowerCase();
  const types = accept.split(",").map(bare);
  return accept === "" || types.includes("*/*") || types.includes(bare(mediaType));
}
