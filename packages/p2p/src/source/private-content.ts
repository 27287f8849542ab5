// Records what each repository has served to clients with credentials. During an outage, a login gets
// those records if it has a grant for the same repository. They have their own store and limits, so
// they displace no public record.

import type { Env } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { BlobRequest, MessageOf } from "../wire/messages.ts";
import { cachedReferrers } from "./cached-referrers.ts";
import { LoginGrants, type LoginGrantsOptions, type StoredVerdict } from "./login-grants.ts";
import {
  type BlobFacts,
  type MovedTag,
  PublicContent,
  type PublicRecord,
  type ResolvedTag,
  type TagName,
} from "./public-content.ts";
import type { RecordStore } from "./record-files.ts";
import { isBlock, isHidden } from "./refusals.ts";
import type {
  Caller,
  FoundManifest,
  FoundReferrers,
  ManifestRequest,
  ReferrersRequest,
  Refusal,
} from "./source.ts";

export interface PrivateStores {
  readonly records: RecordStore<PublicRecord>;
  readonly verdicts: RecordStore<StoredVerdict>;
}

export interface PrivateContentOptions extends LoginGrantsOptions {
  /**
   * Keeps records of digests for this long, if it is longer than a grant. A runtime does not request
   * again the layers that a new image shares with an older one.
   */
  readonly digestMaxAgeMs?: number | null;
}

export class PrivateContent {
  readonly grants: LoginGrants;
  /** It records only anonymous requests, so it is given none of the credentials. */
  readonly #records: PublicContent;

  /** Without stores, everything lasts as long as the process. A null `maxAgeMs` empties them. */
  constructor(env: Env, stores: PrivateStores | null, options: PrivateContentOptions) {
    const { digestMaxAgeMs, maxAgeMs } = options;
    this.grants = new LoginGrants(env, stores?.verdicts ?? null, options);
    this.#records = new PublicContent(env.clock, stores?.records ?? null, {
      maxAgeMs: maxAgeMs === null ? null : Math.max(maxAgeMs, digestMaxAgeMs ?? 0),
      tagMaxAgeMs: maxAgeMs,
    });
  }

  addBlob(wanted: BlobRequest, facts: BlobFacts): void {
    if (wanted.credential !== "") this.#records.addBlob({ ...wanted, credential: "" }, facts);
  }

  addManifest(wanted: ManifestRequest, found: FoundManifest): void {
    const request = { ...wanted, credential: "" };
    // An anonymous client adds no record, but shows that a tag has moved.
    const isKnown = this.#records.findManifest({ ...request, head: true, accept: "" }) !== null;
    if (wanted.credential !== "" || isKnown) this.#records.addManifest(request, found);
  }

  addContent(wanted: BlobRequest, content: Uint8Array): void {
    this.#records.addContent(wanted, content);
  }

  markProved(wanted: BlobRequest): void {
    this.#records.markProved(wanted);
  }

  /** Checks no grant: the client must already be authorized for this blob. */
  authorizedBlob(wanted: BlobRequest): PublicRecord | null {
    return this.#records.findBlob(wanted);
  }

  findBlob(wanted: BlobRequest): Promise<PublicRecord | null> {
    return this.#ifGranted(wanted, () => this.#records.findBlob(wanted));
  }

  findManifest(wanted: ManifestRequest): Promise<FoundManifest | null> {
    return this.#ifGranted(wanted, () => this.#records.findManifest(wanted));
  }

  findReferrers(wanted: ReferrersRequest): Promise<FoundReferrers | null> {
    return this.#ifGranted(wanted, () => cachedReferrers(this.#records, wanted));
  }

  /** Checks no grant. */
  has(caller: Caller, reference: string): boolean {
    return this.#records.has(caller, reference);
  }

  /** Returns the digest that is recorded for a tag. Checks no grant. */
  digestOfTag(caller: Caller, tag: string): Digest | undefined {
    return this.#records.digestOfTag(caller, tag);
  }

  findTag(name: TagName): ResolvedTag | undefined {
    return this.#records.findTag(name);
  }

  tags(): ResolvedTag[] {
    return this.#records.tags();
  }

  tagMoved(moved: MovedTag, isCurrent: (digest: string) => boolean): void {
    this.#records.tagMoved(moved, isCurrent);
  }

  hasContent(digest: Digest): boolean {
    return this.#records.hasContent(digest);
  }

  /**
   * Withdraws an image that is blocked or deleted. A 403 or 404 may instead mean that the client has no
   * access, so it counts only for a login that had a grant at `askedMs`, and also ends that grant.
   */
  async refused(
    caller: Caller,
    reference: string,
    refusal: Refusal,
    askedMs: number,
  ): Promise<void> {
    if (isBlock(refusal)) this.#records.refused(caller, reference, refusal);
    if (!isHidden(refusal) || !this.has(caller, reference)) return;
    if (!(await this.grants.hasAllowed(caller, askedMs))) return;
    this.#records.refused(caller, reference, refusal);
    await this.grants.note(caller, { isAllowed: false, atMs: this.#records.clock.now() });
  }

  /** Withdraws an image that another node has found blocked or deleted. */
  blocked({ reference, status, ...of }: MessageOf<"image-blocked">): void {
    // Without a credential, a 403 would keep the manifests that another index shares.
    const refusal = { status: status === 403 ? 404 : status, challenge: null, message: "" };
    if (isBlock(refusal) || isHidden(refusal))
      this.#records.refused({ ...of, credential: "" }, reference, refusal);
  }

  /** Deletes every record of these digests, in all repositories. */
  remove(digests: ReadonlySet<Digest>): void {
    this.#records.remove(digests);
  }

  partsByManifest(): [Digest, Digest[]][] {
    return this.#records.partsByManifest();
  }

  async #ifGranted<Found>(caller: Caller, find: () => Found | null): Promise<Found | null> {
    // The record may be withdrawn while the login is being hashed.
    return find() !== null && (await this.grants.allows(caller)) ? find() : null;
  }
}
