// Finds the image that a reference names, and the manifests and blobs that belong to it.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  conceal,
  concealedBounds,
  type Digest,
  parseDigest,
  parseReference,
  parseRepositoryName,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import { findProject, findProjectById, oneSnapshot, projectOf } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { copyOrigins, lazyCopies } from "../manifests/lazy-copies.ts";
import { statManifest } from "../manifests/manifests.ts";
import { type DigestReference, referenceRows } from "../references.ts";
import { resolveLazyTag } from "../tags/lazy-tags.ts";
import { holderOf } from "../trash/entries/keys.store.ts";
import { listedEntries } from "../trash/entries/records.store.ts";
import { findNewestEntry } from "../trash/entries/search.store.ts";
import { appliesIn } from "./scopes.core.ts";
import { type Block, blockDigestsMax, holdersMax } from "./tables.store.ts";

export interface BlockTarget extends Pick<Block, "digest" | "image" | "manifests" | "blobs"> {
  readonly holders: readonly string[];
  readonly warnings: readonly string[];
}

export interface NoTarget {
  readonly code: "bad-request" | "not-found";
  readonly message: string;
}

const namedMax = 5;

type Referenced = Pick<DigestReference, "digest" | "kind">;

/** Further references to one digest are ignored. */
function listReferences(reader: Reader, to: Referenced): Promise<DigestReference[]> {
  return referenceRows.scanIds(reader, referenceRows.range(to), { limit: holdersMax });
}

/** Leaves out the recycle bin. */
async function listUsers(reader: Reader, to: Referenced): Promise<DigestReference[]> {
  return (await listReferences(reader, to)).filter(({ repository }) => !holderOf(repository));
}

/** Lists the repositories that have one of the manifests, also if it is in the recycle bin. */
async function listHolders(reader: Reader, digests: readonly Digest[]): Promise<string[]> {
  const rows = await Promise.all(
    digests.map((digest) => listReferences(reader, { digest, kind: "content" })),
  );
  const names = new Set<string>();
  for (const name of new Set(rows.flat().map(({ repository }) => repository))) {
    if (names.size === holdersMax) break;
    const holder = await originalName(reader, name);
    if (holder !== null) names.add(holder);
  }
  return [...names];
}

/** For an entry of the recycle bin, returns the repository from which it was deleted. */
async function originalName(reader: Reader, name: RepositoryName): Promise<string | null> {
  const deleted = holderOf(name);
  if (deleted === null) return name;
  const entry = await listedEntries.readable.get(reader, deleted);
  const project = entry && (await findProjectById(reader, entry.projectId));
  return entry && project ? `${project.name}/${entry.path}` : null;
}

/** Returns the digest behind a concealed one, if a repository in the scope or its recycle bin has it. */
export async function reveal(
  reader: Reader,
  concealed: Digest,
  isInScope: (repository: string) => boolean,
): Promise<Digest | null> {
  const [lowest, highest] = concealedBounds(concealed);
  const range = { start: manifestOutlines.key(lowest), end: manifestOutlines.key(highest) };
  const [read, pages] = [oneSnapshot(reader), { limit: 1_000 }];
  for await (const candidates of manifestOutlines.idPages(read, range, pages)) {
    const digest = candidates.find((each) => conceal(each) === concealed);
    if (digest === undefined) continue;
    const references = referenceRows.range({ digest, kind: "content" });
    for await (const rows of referenceRows.idPages(read, references, pages)) {
      for (const { repository } of rows) {
        const holder = await originalName(reader, repository);
        if (holder !== null && isInScope(holder)) return digest;
      }
    }
  }
  return null;
}

function someOf(names: ReadonlySet<string>): string {
  const more = names.size > namedMax ? ` and ${names.size - namedMax} more` : "";
  return [...names].slice(0, namedMax).join(", ") + more;
}

/** A digest need not be stored. A tag that is gone is looked up in the recycle bin. */
export async function findBlockTarget(
  reader: Reader,
  text: string,
): Promise<Result<BlockTarget, NoTarget>> {
  const named = await resolve(reader, text);
  if (!named.ok) return named;
  const users = await listUsers(reader, { digest: named.value, kind: "content" });
  const origins = await copyOrigins.getMany(reader, users);
  const digest = origins.find((origin) => origin?.isPushed === false)?.original ?? named.value;
  const block = { source: "", digest, manifests: [] };
  const { manifests, blobs } = await findContents(reader, block);
  const own = new Set([digest, ...manifests]);
  const parents = await Promise.all(
    [...own].map((each) => listUsers(reader, { digest: each, kind: "child" })),
  );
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
  if (others.size > 0)
    warnings.push(
      `these indexes list a blocked manifest, and lose that platform: ${someOf(others)}`,
    );
  const holders = await listHolders(reader, [...own]);
  const ofParts = new Set(holders).difference(new Set(await listHolders(reader, [digest])));
  if (ofParts.size > 0)
    warnings.push(
      `these other repositories have one of its manifests, and lose it: ${someOf(ofParts)}`,
    );
  const isBare = text === named.value;
  const image = isBare ? (users[0]?.repository ?? "") : text.replace(/@.*/, "");
  if (!isBare) holders.push(image.replace(/:.*/, ""));
  return ok({ digest, image, manifests, blobs, holders, warnings });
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
    const users = await Promise.all(
      level.map((digest) => listUsers(reader, { digest, kind: "content" })),
    );
    const inScope = users.flat().filter(({ repository }) => appliesIn(block, repository));
    // A sender can read its block back, so it must learn nothing about the images of other projects.
    const known = block.source === "" ? level : [...new Set(inScope.map(({ digest }) => digest))];
    const [outlines, copies] = await Promise.all([
      manifestOutlines.readable.getMany(reader, known),
      lazyCopies.getMany(reader, inScope),
    ]);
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
  const users = await Promise.all(
    candidates.map((digest) => listUsers(reader, { digest, kind: "blob" })),
  );
  return { manifests, blobs: candidates.filter((_, at) => users[at]?.every(isRefused)) };
}
