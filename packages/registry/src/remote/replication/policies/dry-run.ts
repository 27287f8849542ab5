// Lists what a manual execution would copy. It compares digests, so it does not report an accessory
// that is missing from an image that the destination already has.

import { err, ok } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";
import { classifyError, type RemoteRepository } from "@sampan/oci/remote";
import type { RegistryConnection } from "../../registries/client.ts";
import type { DryRun, DryRunItem, Outcome } from "../replication.ts";
import { type CopyItem, isDigest, referenceOf } from "../transfer/item.core.ts";
import type { Owners } from "../transfer/owners.ts";
import { choose } from "../transfer/platform-choice.ts";
import type { Attempted, Sides } from "../transfer/sides.ts";
import { kindOfManifest, preferringLocal } from "../transfer/sources.ts";
import { findCollisions } from "./collisions.core.ts";
import { destinationOf } from "./filters.core.ts";

const referencesMax = 10_000;
const collisionsMax = 100;
const requestsAtOnce = 16;

export async function dryRun(sides: Sides, owners: Owners, signal: AbortSignal): Outcome<DryRun> {
  try {
    const result = await sides.connected((remote) => compareAll({ sides, owners, remote, signal }));
    return result.ok ? result : err({ code: "registry-failed", message: result.error.message });
  } catch (error) {
    return err({ code: "registry-failed", message: classifyError(error).message });
  }
}

async function compareAll(at: Comparing): Attempted<DryRun> {
  const { sides, signal } = at;
  const repositories = await sides.listRepositories(signal);
  if (!repositories.ok) return repositories;
  const selected: CopyItem[] = [];
  for (const repository of repositories.value) {
    if (selected.length > referencesMax) break;
    const items = await sides.listItems(repository, signal);
    if (!items.ok) return items;
    const sorted = items.value.sort((a, b) => (a.reference < b.reference ? -1 : 1));
    selected.push(...sorted.slice(0, referencesMax + 1));
  }
  const compared = selected.slice(0, referencesMax);
  const results = new Map<CopyItem, DryRunItem | null>();
  await forEachConcurrently(compared, requestsAtOnce, async (item) => {
    if (!(await isSelected(item, at))) return;
    const result = await compare(item, at);
    if (result !== "skipped") results.set(item, result);
  });
  const items = compared.flatMap((item) => results.get(item) ?? []);
  const isTruncated = selected.length > referencesMax;
  const sources = [...new Set(selected.map(({ repository }) => repository))];
  const collisions = findCollisions(sides.policy, sources).slice(0, collisionsMax);
  return ok({
    items,
    upToDate: results.size - items.length,
    isTruncated,
    ...(collisions.length > 0 && { collisions }),
  });
}

interface Comparing {
  readonly sides: Sides;
  readonly owners: Owners;
  readonly remote: RegistryConnection;
  readonly signal: AbortSignal;
}

/** Applies the resource filter to an item of a remote source, whose list does not show the type. */
async function isSelected(item: CopyItem, { sides, remote, signal }: Comparing): Promise<boolean> {
  const destination = destinationOf(sides.policy, item.repository);
  if (!sides.filters.hasKind || item.isImage !== null || !destination.ok) return true;
  const local = sides.destination(remote, destination.value);
  const source = preferringLocal(sides.source(remote, item.repository), local);
  const found = await source.getManifest(referenceOf(item.reference), signal);
  return !found.ok || sides.filters.kind(kindOfManifest(found.value));
}

/** Returns null if the destination has the reference. */
async function compare(item: CopyItem, at: Comparing): Promise<DryRunItem | "skipped" | null> {
  const { sides, remote, signal } = at;
  const { repository, reference } = item;
  const destination = destinationOf(sides.policy, repository);
  const source =
    item.digest === null
      ? await digestAt(sides.source(remote, repository), reference, signal)
      : ok(item.digest);
  const result = (action: DryRunItem["action"], message = ""): DryRunItem => ({
    sourceRepository: repository,
    destinationRepository: destination.ok ? destination.value : "",
    reference,
    digest: source.ok ? source.value : "",
    action,
    message,
  });
  if (!destination.ok) return result("error", destination.error);
  if (!source.ok) return result("error", source.error.message);
  const free = await at.owners.check(repository, {
    destination: destination.value,
    remote,
    signal,
  });
  if (!free.ok) return result("error", free.error.message);
  const target = sides.destination(remote, destination.value);
  let found = await digestAt(target, reference, signal);
  if (found.ok && found.value === source.value) return null;
  const { platforms = [], direction, override } = sides.policy;
  let note = "";
  // The manifest may also be a reduced index from another site, but other registries count a GET as a pull.
  if (
    platforms.length > 0 ||
    (found.ok && (direction === "push" || remote.registry.type === "harbor"))
  ) {
    const needsWhole = await sides.needsWholeIndexes(repository, destination.value);
    const chosen = await choose(
      { source: sides.source(remote, repository), target, platforms, needsWhole, signal },
      reference,
    );
    if (!chosen.ok) return result("error", chosen.error.message);
    const { type, content } = chosen.value;
    if (type === "skipped") return type;
    if (isDigest(reference)) found = await digestAt(target, content.digest, signal);
    if (found.ok && found.value === content.digest) return null;
    note = chosen.value.note;
  }
  if (found.ok) return override ? result("overwrite", note) : result("conflict");
  return found.error.code === "not-found"
    ? result("copy", note)
    : result("error", found.error.message);
}

async function digestAt(
  repository: RemoteRepository,
  reference: string,
  signal: AbortSignal,
): Attempted<Digest> {
  const head = await repository.headManifest(referenceOf(reference), signal);
  if (!head.ok) return head;
  if (head.value.digest !== null) return ok(head.value.digest);
  const manifest = await repository.getManifest(referenceOf(reference), signal);
  return manifest.ok ? ok(manifest.value.digest) : manifest;
}
