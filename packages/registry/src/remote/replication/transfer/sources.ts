// Views of a source repository for one copy.

import { err, ok, type Result } from "@sampan/env";
import { formatReference, parseManifest, type Reference } from "@sampan/oci/model";
import {
  type ManifestContent,
  type RemoteFailure,
  type RemoteManifest,
  type RemoteRepository,
  referrersTag,
} from "@sampan/oci/remote";
import { modelFormatOf } from "../../../base/index.ts";
import type { Found } from "../deletion/ownership.core.ts";
import { type ArtifactKind, type Filters, isImageType } from "../policies/filters.core.ts";
import { type CopyItem, nameOf, referenceOf } from "./item.core.ts";
import { withPastVersion } from "./wrong-clocks.core.ts";

/**
 * Reads the manifests that this registry already has from `local`. Docker Hub counts every GET of a
 * manifest as a pull, and so does a source's retention, but neither counts a HEAD.
 */
export function preferringLocal(
  remote: RemoteRepository,
  local: RemoteRepository,
  beforeGet: () => Promise<void> = async () => {},
): RemoteRepository {
  const heads = new Map<string, ReturnType<RemoteRepository["headManifest"]>>();
  const headManifest = (reference: Reference, signal?: AbortSignal) => {
    const head = remote.headManifest(reference, signal);
    heads.set(formatReference(reference), head);
    return head;
  };
  return {
    ...remote,
    headManifest,
    async getManifest(reference, signal) {
      const latest = heads.get(formatReference(reference));
      const head =
        reference.type === "tag" ? await (latest ?? headManifest(reference, signal)) : null;
      if (head?.ok === false && [404, 429].includes(head.error.status)) return head;
      const { mediaType: _, size: __, ...state } = head?.ok ? head.value : noHead;
      const digest = reference.type === "digest" ? reference.digest : state.digest;
      // A damaged manifest is reported as missing by HEAD, so the copy repairs it.
      if (digest !== null && (await local.headManifest(referenceOf(digest), signal)).ok) {
        const held = await local.getManifest(referenceOf(digest), signal);
        if (held.ok) {
          return ok({ ...state, digest, mediaType: held.value.mediaType, bytes: held.value.bytes });
        }
      }
      await beforeGet();
      return await remote.getManifest(reference, signal);
    },
  };
}

const noHead = { mediaType: "", size: null, digest: null };

/**
 * Uses `tags`, the source's accessory tags, to spare a source without the referrers API any request for a
 * manifest that has no fallback tag. `withoutApi` remembers such sources.
 */
export function withKnownReferrers(
  source: RemoteRepository,
  tags: ReadonlySet<string>,
  withoutApi: WeakSet<ReadonlySet<string>>,
): RemoteRepository {
  return {
    ...source,
    async listReferrers(subject, options) {
      if (!withoutApi.has(tags)) {
        const listed = await source.listReferrers(subject, { ...options, skipFallbackTag: true });
        if (!listed.ok || listed.value.api) return listed;
        withoutApi.add(tags);
      }
      const tag = referrersTag(subject);
      const found = tags.has(tag)
        ? await source.getManifest(referenceOf(tag), options?.signal)
        : null;
      if (found?.ok === false && found.error.code !== "not-found") return found;
      const index = found?.ok ? parseManifest(found.value.bytes, found.value.mediaType) : null;
      const descriptors = index?.ok && index.value.type === "index" ? index.value.children : [];
      return ok({ descriptors, api: false });
    },
  };
}

/** Reads the children that a proxy cache has not stored, and their blobs, from its upstream registry. */
export function withUpstream(
  cache: RemoteRepository,
  upstream: RemoteRepository,
  item: CopyItem,
): RemoteRepository {
  return {
    ...cache,
    async getManifest(reference, signal) {
      const found = await cache.getManifest(reference, signal);
      const isChild = reference.type === "digest" && reference.digest !== item.reference;
      if (found.ok || found.error.code !== "not-found" || !isChild) return found;
      const fetched = await upstream.getManifest(reference, signal);
      if (!fetched.ok) return fetched;
      const { digest, mediaType, bytes } = fetched.value;
      return ok({ digest, mediaType, bytes });
    },
    async getBlob(digest, options) {
      const found = await cache.getBlob(digest, options);
      return found.ok || found.error.code !== "not-found"
        ? found
        : upstream.getBlob(digest, options);
    },
  };
}

/**
 * Gives the item's manifest the push time from the source's list, and hides it if the filters do not
 * select it. `read` receives every manifest by its reference.
 */
export function selecting(
  source: RemoteRepository,
  item: CopyItem,
  options: {
    /** The filters have seen only the artifact that was listed. */
    readonly isPinned: boolean;
    readonly filters: Pick<Filters, "hasKind" | "kind">;
    readonly read: Map<string, Found>;
  },
): RemoteRepository {
  const { filters } = options;
  return {
    ...source,
    async getManifest(reference, signal) {
      const found = await source.getManifest(reference, signal);
      if (!found.ok) return found;
      const name = formatReference(reference);
      let manifest: RemoteManifest = found.value;
      if (name === item.reference) {
        const isListed = (item.digest ?? manifest.digest) === manifest.digest;
        const isOther =
          filters.hasKind && item.isImage === null && !filters.kind(kindOfManifest(manifest));
        if (isOther || (options.isPinned && !isListed)) {
          const message = `${nameOf(item)} is not selected`;
          return err({ code: "not-found", status: 404, errors: [], message, retryAfterMs: null });
        }
        const listedMs = isListed ? item.pushedMs : null;
        const pushedMs = manifest.pushedMs ?? listedMs ?? manifest.tagVersion;
        if (pushedMs !== undefined) manifest = { ...manifest, pushedMs };
      }
      options.read.set(name, manifest);
      return ok(manifest);
    },
  };
}

/** Hides the names `TAG-esgz` that a Sampan resolves. They are no tags, and are never copied as such. */
export function storedTagsOnly(repository: RemoteRepository): RemoteRepository {
  const stored = <Value extends Pick<RemoteManifest, "copyOf">>(
    found: Result<Value, RemoteFailure>,
  ): Result<Value, RemoteFailure> => {
    if (!found.ok || found.value.copyOf === undefined) return found;
    const message = `the name stands for the eStargz copy of ${found.value.copyOf}`;
    return err({ code: "not-found", status: 404, errors: [], message, retryAfterMs: null });
  };
  return {
    ...repository,
    headManifest: async (...read) => stored(await repository.headManifest(...read)),
    getManifest: async (...read) => stored(await repository.getManifest(...read)),
  };
}

export function kindOfManifest(content: ManifestContent): ArtifactKind {
  const parsed = parseManifest(content.bytes, content.mediaType);
  if (!parsed.ok) return { image: false, model: false };
  const manifest = parsed.value;
  const configType = manifest.type === "image" ? manifest.config.mediaType : null;
  const image = isImageType(manifest.artifactType ?? configType);
  return { image, model: modelFormatOf(manifest) !== null };
}

/** Reports no tag version that is in the future. */
export function withPastVersions(source: RemoteRepository, now: () => number): RemoteRepository {
  return {
    ...source,
    async getManifest(reference, signal) {
      const found = await source.getManifest(reference, signal);
      // The clock is read after the age, or a slow read would make the write seem older.
      return found.ok ? ok(withPastVersion(found.value, now())) : found;
    },
  };
}
