// The format in which agents and the Kubernetes reporter tell a registry which images run on a node.
//
// A report carries changes. It names the state that it follows, so a receiver that has missed one notices,
// and asks for the whole list. A report without changes confirms the state.

import { hash } from "node:crypto";
import { type Digest, parseDigest } from "./digest.ts";

/** Replacing that many images with others still fits in one transaction. */
export const runningImagesMax = 700;
/** Further containers of an image are only counted. */
export const containerNamesMax = 8;
/** The limit for the names of nodes, images and containers, in UTF-8. */
export const runningNameBytesMax = 320;
export const nodeReportsMax = 1_000;
/** A source confirms each node at least this often. */
export const confirmEveryMs = 5 * 60_000;

export interface RunningImage {
  /** Of the index or manifest that the runtime pulled, or else of its configuration, or a substitute. */
  readonly digest: Digest;
  /** As the runtime names it, such as `registry.example.com/team/app:1`. */
  readonly name: string;
  /** The number of containers. In a change, 0 means that the last one has stopped. */
  readonly count: number;
  /** `NAMESPACE/POD/CONTAINER` in Kubernetes, and otherwise the container's name or ID. */
  readonly containers: readonly string[];
}

export interface NodeReport {
  /** Identifies the node among those of its source. */
  readonly node: string;
  /** For people, such as the host name. */
  readonly name: string;
  /** The state that the changes apply to. If it is null, `images` is the whole list. */
  readonly since: string | null;
  /** The state afterwards. Null means that the node no longer exists. */
  readonly state: string | null;
  readonly images: readonly RunningImage[];
}

export interface RunningContainer {
  readonly digest: Digest;
  readonly image: string;
  readonly name: string;
}

/** What runs on a node. Equal contents have the same `state`, in any process. */
export interface NodeImages {
  readonly state: string;
  readonly images: ReadonlyMap<Digest, RunningImage>;
}

/** Makes a runtime's name fit in a report. */
export function runningName(name: string): string {
  const bytes = new Uint8Array(runningNameBytesMax);
  const clean = name.toWellFormed().replaceAll("\0", "");
  return clean.slice(0, new TextEncoder().encodeInto(clean, bytes).read);
}

/** Reads a runtime's image ID, which is the digest of the configuration. CRI-O omits the algorithm. */
export function parseImageId(id: string): Digest | null {
  const digest = parseDigest(id.includes(":") ? id : `sha256:${id}`);
  return digest.ok ? digest.value : null;
}

export function nodeImagesOf(containers: Iterable<RunningContainer>): NodeImages {
  const groups = Map.groupBy(containers, ({ digest }) => digest);
  return withState(
    [...groups].map(([digest, group]) => ({
      digest,
      name: runningName(group.map(({ image }) => image).sort()[0] ?? ""),
      count: group.length,
      containers: group
        .map(({ name }) => runningName(name))
        .sort()
        .slice(0, containerNamesMax),
    })),
  );
}

export function withState(images: Iterable<RunningImage>): NodeImages {
  const sorted = [...images].sort((a, b) => (a.digest < b.digest ? -1 : 1));
  const state = hash("sha256", sorted.map(textOf).join("\n"), "hex").slice(0, 16);
  return { state, images: new Map(sorted.map((image) => [image.digest, image])) };
}

function textOf({ digest, name, count, containers }: RunningImage): string {
  return JSON.stringify([digest, name, count, containers]);
}

/** `known` is what the receiver has confirmed, or null if that is not known. */
export function changesOf(
  known: NodeImages | null,
  now: NodeImages,
): Pick<NodeReport, "since" | "state" | "images"> {
  const changed = [...now.images.values()].filter((image) => {
    const before = known?.images.get(image.digest);
    return before === undefined || textOf(before) !== textOf(image);
  });
  const stopped = [...(known?.images.values() ?? [])]
    .filter(({ digest }) => !now.images.has(digest))
    .map(({ digest }) => ({ digest, name: "", count: 0, containers: [] }));
  const images = [...changed, ...stopped];
  if (known !== null && images.length > runningImagesMax) return changesOf(null, now);
  return { since: known?.state ?? null, state: now.state, images };
}
