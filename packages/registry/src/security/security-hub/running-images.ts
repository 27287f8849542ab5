// Lists the running images that one caller may see, each with the state of its scan.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { ScanError, type Severity, severityRank } from "@sampan/scanner/model";
import { type ApiRunningImage, withSnapshot } from "../../base/index.ts";
import {
  type Holders,
  listUsingRepositories,
  type ManifestOf,
  manifestKey,
  type RunningTotals,
  runningHolders,
} from "../../content/index.ts";
import { severityOf } from "../scanning/scan.core.ts";
import type { ScanSource } from "./scanned-images.ts";

export interface ListedImage {
  readonly status: ApiRunningImage["status"];
  /** Null for an unknown image that no readable recycle bin has. */
  readonly repository: RepositoryName | null;
  readonly digest: Digest;
  readonly severity: Severity | null;
  readonly totals: RunningTotals;
}

export interface Viewer {
  mayRead(repository: RepositoryName): boolean;
  /** Whether to list the images that belong to no project. */
  readonly seesForeign: boolean;
  readonly nowMs: number;
}

/** The images that run on the most nodes come first. */
export async function listVisibleImages(
  source: ScanSource,
  viewer: Viewer,
  signal: AbortSignal,
): Promise<ListedImage[]> {
  // An eStargz copy and its original are one image.
  const all = new Map<string, ListedImage>();
  for await (const page of runningHolders(source.store, signal)) {
    const images = await withSnapshot(source.store, async (reader) => {
      const below = page.flatMap((each) => each.images);
      const readable = below.filter(({ repository }) => viewer.mayRead(repository));
      const states = await readStates(reader, source, readable, viewer.nowMs);
      return Promise.all(page.map((each) => imagesOf(reader, each, viewer, states)));
    });
    for (const image of images.flat()) all.set(`${image.repository}@${image.digest}`, image);
  }
  return [...all.values()].sort((a, b) => b.totals.nodes - a.totals.nodes);
}

/** Counts the running images of all projects, and the running digests that no repository has. */
export async function countRunning(
  source: ScanSource,
  nowMs: number,
  signal: AbortSignal,
): Promise<{ total_artifact: number; unknown_image_cnt: number }> {
  const images = new Set<string>();
  let unknown = 0;
  for await (const page of runningHolders(source.store, signal)) {
    unknown += page.filter(({ artifacts }) => artifacts.length === 0).length;
    const below = page.flatMap((each) => each.images);
    const states = await withSnapshot(source.store, (it) => readStates(it, source, below, nowMs));
    for (const key of states.keys()) images.add(key);
  }
  return { total_artifact: images.size, unknown_image_cnt: unknown };
}

/** The severity of each image by `manifestKey`, or null if it is not scanned. Attestations have no entry. */
type States = ReadonlyMap<string, Severity | null>;

async function readStates(
  reader: Reader,
  { reports }: ScanSource,
  manifests: readonly ManifestOf[],
  nowMs: number,
): Promise<States> {
  const scanned = await reports.among(reader, manifests);
  const states = new Map<string, Severity | null>(
    scanned.map((image) => [manifestKey(image), severityOf(image.scan.result.summary, nowMs)]),
  );
  const others = manifests.filter((manifest) => !states.has(manifestKey(manifest)));
  const checks = others.map(async (manifest) => {
    const images = await reports.images(reader, manifest).catch((error: unknown) => {
      if (error instanceof ScanError) return [manifest.digest];
      throw error;
    });
    if (images.length > 0) states.set(manifestKey(manifest), null);
  });
  await Promise.all(checks);
  return states;
}

async function imagesOf(
  reader: Reader,
  running: Holders & { readonly totals: RunningTotals },
  viewer: Viewer,
  states: States,
): Promise<ListedImage[]> {
  const { digest, totals, artifacts } = running;
  const visible = artifacts.filter(({ repository }) => viewer.mayRead(repository));
  if (visible.length > 0) {
    const below = Map.groupBy(running.images, ({ repository }) => repository);
    return visible.map((artifact) => {
      const found = (below.get(artifact.repository) ?? []).map((it) => states.get(manifestKey(it)));
      const rated = found.filter((each) => each !== undefined && each !== null);
      const highest = rated.sort((a, b) => rankOf(b) - rankOf(a))[0];
      const severity = found.includes(null) ? null : (highest ?? null);
      return { ...artifact, totals, severity, status: severity ? "scanned" : "not-scanned" };
    });
  }
  const bins = running.inRecycleBin
    ? await listUsingRepositories(reader, { kind: "manifest", digest: running.inRecycleBin })
    : [];
  const repository = bins.find(viewer.mayRead) ?? null;
  const isForeign = artifacts.length === 0 && bins.length === 0;
  const isShown = repository !== null || (isForeign && viewer.seesForeign);
  return isShown ? [{ status: "unknown", repository, digest, severity: null, totals }] : [];
}

/** An index with one image that is not covered must not read as clean. */
function rankOf(severity: Severity): number {
  return severity === "None" ? -1 : severityRank(severity);
}
