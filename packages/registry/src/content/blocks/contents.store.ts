// Finds the image that a reference names, and the manifests and blobs that belong to it.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type Digest,
  parseDigest,
  parseReference,
  parseRepositoryName,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import { findProject, projectOf } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins, lazyCopies } from "../manifests/lazy-copies.ts";
import { statManifest } from "../manifests/manifests.ts";
import { type DigestReference, referenceRows } from "../references.ts";
import { resolveLazyTag } from "../tags/lazy-tags.ts";
import { findNewestEntry } from "../trash/entries/search.store.ts";
import { appliesIn } from "./scopes.core.ts";
import { type Block, blockDigestsMax } from "./tables.store.ts";

export interface BlockTarget extends Pick<Block, "digest" | "image" | "manifests" | "blobs"> {
  readonly warnings: readonly string[];
}

export interface NoTarget {
  readonly code: "bad-request" | "not-found";
  readonly message: string;
}

/** Further references to one digest are ignored. */
const referencesMax = 100;
const namedMax = 5;

async function listUsers(
  reader: Reader,
  digest: Digest,
  kind: DigestReference["kind"],
): Promise<DigestReference[]> {
  const range = referenceRows.range({ digest, kind });
  const rows = await referenceRows.scanIds(reader, range, { limit: referencesMax });
  return rows.filter(({ repository }) => !repository.startsWith("~"));
}

/** A digest need not be stored. A tag that is gone is looked up in the recycle bin. */
export async function findBlockTarget(
  reader: Reader,
  text: string,
): Promise<Result<BlockTarget, NoTarget>> {
  const named = await resolve(reader, text);
  if (!named.ok) return named;
  const holders = (await listUsers(reader, named.value, "content")).map(({ repository }) => ({
    repository,
    digest: named.value,
  }));
  const origins = await copyOrigins.getMany(reader, holders);
  const digest = origins.find((origin) => origin?.isPushed === false)?.original ?? named.value;
  const block = { source: "", digest, manifests: [] };
  const { manifests, blobs } = await findContents(reader, block);
  const own = new Set([digest, ...manifests]);
  const parents = await Promise.all([...own].map((each) => listUsers(reader, each, "child")));
  const others = new Set(
    parents
      .flat()
      .flatMap(({ repository, manifest = digest }) =>
        own.has(manifest) ? [] : `${repository}@${manifest}`,
      ),
  );
  const warnings: string[] = [];
  if (!(await manifestOutlines.has(reader, digest)))
    warnings.push(
      "this registry does not have the image; if it is an index, also block the digests of its platforms",
    );
  if (manifests.length === blockDigestsMax)
    warnings.push(`only the first ${blockDigestsMax} manifests of the index are blocked`);
  if (others.size > 0) {
    const more = others.size > namedMax ? ` and ${others.size - namedMax} more` : "";
    const names = [...others].slice(0, namedMax).join(", ");
    warnings.push(`these indexes list a blocked manifest, and lose that platform: ${names}${more}`);
  }
  const image = text === named.value ? (holders[0]?.repository ?? "") : text.replace(/@.*/, "");
  return ok({ digest, image, manifests, blobs, warnings });
}

async function resolve(reader: Reader, text: string): Promise<Result<Digest, NoTarget>> {
  const bare = parseDigest(text);
  if (bare.ok) return bare;
  const [, name = "", tag, digest] = /^([^:@]+)(?::([^@]+))?(?:@(.+))?$/.exec(text) ?? [];
  const [repository, reference] = [parseRepositoryName(name), parseReference(digest ?? tag ?? "")];
  if (
    !repository.ok ||
    !reference.ok ||
    !name.includes("/") ||
    (digest && reference.value.type === "tag")
  ) {
    const message =
      "invalid image: expected a whole digest, PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST";
    return err({ code: "bad-request", message });
  }
  if (reference.value.type === "digest") return ok(reference.value.digest);
  const found =
    (await statManifest(reader, repository.value, reference.value))?.digest ??
    (await resolveLazyTag(reader, repository.value, reference.value.tag))?.original ??
    (await findDeleted(reader, repository.value, reference.value.tag));
  if (found !== undefined) return ok(found);
  const message = `${text} not found, nor in the recycle bin; block its digest (see the tag's history)`;
  return err({ code: "not-found", message });
}

async function findDeleted(
  reader: Reader,
  repository: RepositoryName,
  tag: Tag,
): Promise<Digest | undefined> {
  const name = projectOf(repository);
  const project = name && (await findProject(reader, name));
  if (project === null) return undefined;
  const path = repository.slice(project.name.length + 1);
  return (await findNewestEntry(reader, { projectId: project.id, path, tag }))?.digest;
}

/** Adds to the block's manifests, as far as this registry or its recycle bin has the image. */
export async function findContents(
  reader: Reader,
  block: Pick<Block, "source" | "digest" | "manifests" | "scopes">,
): Promise<Pick<Block, "manifests" | "blobs">> {
  const all = new Set([block.digest, ...block.manifests]);
  const layers = new Set<Digest>();
  for (let level = [...all]; level.length > 0;) {
    const [outlines, holders] = await Promise.all([
      manifestOutlines.readable.getMany(reader, level),
      Promise.all(level.map((digest) => listUsers(reader, digest, "content"))),
    ]);
    const copies = await lazyCopies.getMany(reader, holders.flat());
    for (const blob of outlines.flatMap((outline) => outline?.blobs ?? [])) layers.add(blob);
    const found = new Set([
      ...outlines.flatMap((outline) => outline?.children ?? []),
      ...copies.flatMap((record) => record?.copy ?? []),
    ]);
    level = [...found.difference(all)].slice(0, blockDigestsMax + 1 - all.size);
    for (const digest of level) all.add(digest);
  }
  const manifests = [...all].slice(1);
  const candidates = [...layers].slice(0, blockDigestsMax - manifests.length);
  // A base layer must stay in the caches, where it serves other images during an outage.
  const isRefused = (user: DigestReference): boolean =>
    all.has(user.manifest ?? block.digest) && appliesIn(block, user.repository);
  const users = await Promise.all(candidates.map((digest) => listUsers(reader, digest, "blob")));
  return { manifests, blobs: candidates.filter((_, at) => users[at]?.every(isRefused)) };
}
