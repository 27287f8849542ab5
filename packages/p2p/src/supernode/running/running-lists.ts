// The running images of each connected agent, in memory, for the registries that follow this supernode
// (ADR 0078). A list ends with its link. The feed then has nothing about the node, which a registry takes
// as silence.

import type { Env } from "@sampan/env";
import {
  type AgentReport,
  type ChangesPage,
  confirmEveryMs,
  type Digest,
  type ListsPage,
  nodeReportsMax,
  type RunningFeed,
  type RunningImage,
  runningImagesMax,
  runningName,
  withState,
} from "@sampan/oci/model";
import type { Link } from "../../wire/link.ts";
import type { Message } from "../../wire/messages.ts";
import type { RunningMessage } from "../../wire/running-messages.ts";

interface Change {
  readonly sequence: number;
  readonly since: string;
  readonly images: readonly RunningImage[];
}

interface NodeList extends Pick<AgentReport, "run" | "listing"> {
  readonly state: string;
  readonly images: readonly RunningImage[];
  /** The latest changes, the oldest first and without gaps. */
  readonly changes: readonly Change[];
  readonly stored: Float64Array;
  readonly bytes: number;
  /** Of the latest report, among those of all nodes. */
  readonly sequence: number;
  readonly reportedAt: number;
}

export interface RunningListsDeps {
  /** Called when the images that a node's runtime has are first known, and when they change. */
  readonly onStored: (link: Link, before: StoredImages | null) => void;
}

/** Has `shortDigest` values. */
export type StoredImages = Pick<Float64Array, "includes">;

/** At this limit, which about 10,000 nodes with 50 images reach, a growing list is dropped. */
const defaultBytesMax = 192 * 1024 * 1024;
/** The memory of an image's entry, without its names. */
const entryBytes = 250;
/** The images in the stored changes of one node. A reader that needs more gets the whole list. */
const changedImagesMax = 16;
const pageBytesMax = 2 * 1024 * 1024;

export class RunningLists implements RunningFeed {
  readonly #env: Env;
  readonly #deps: RunningListsDeps;
  readonly #bytesMax: number;
  /** In the order of their `sequence`. */
  readonly #lists = new Map<Link, NodeList>();
  /** The images of the reports whose last message has not arrived. */
  readonly #partial = new WeakMap<Link, readonly RunningImage[]>();
  /** Tells this process's cursors from those of an earlier one. */
  #epoch: string | undefined;
  #sequence = 0;
  #bytes = 0;

  constructor(env: Env, deps: RunningListsDeps, bytesMax = defaultBytesMax) {
    this.#env = env;
    this.#deps = deps;
    this.#bytesMax = bytesMax;
  }

  /** Handles a message. Returns false if it is not about running images. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "running") return false;
    const images = [...(this.#partial.get(link) ?? []), ...message.images];
    this.#partial.delete(link);
    if (images.length > runningImagesMax) link.close("a report has too many running images");
    else if (message.hasMore) this.#partial.set(link, images);
    else this.#apply(link, { ...message, images });
    return true;
  }

  gone(link: Link): void {
    this.#bytes -= this.#lists.get(link)?.bytes ?? 0;
    this.#lists.delete(link);
  }

  /** Returns null if the node does not report what its runtime has. */
  storedOn(link: Link): StoredImages | null {
    const list = this.#lists.get(link);
    return list !== undefined && this.#isCurrent(list) ? list.stored : null;
  }

  changes(cursor: string): ChangesPage {
    this.#epoch ??= this.#env.random.uuid();
    const [epoch, position] = cursor.split(":");
    const isKnown = epoch === this.#epoch;
    let after = isKnown ? Number(position) || 0 : 0;
    const from = after;
    const reports = new Map<string, AgentReport>();
    let [bytes, hasMore] = [0, false];
    for (const [link, list] of from === this.#sequence ? [] : this.#lists) {
      if (list.sequence <= from || !this.#isCurrent(list)) continue;
      hasMore = reports.size >= nodeReportsMax || bytes >= pageBytesMax;
      if (hasMore) break;
      const changes = isKnown ? list.changes.filter(({ sequence }) => sequence > from) : [];
      const images = [...byDigest(changes.flatMap((change) => change.images)).values()];
      reports.set(link.node, reportOf(link, list, changes[0]?.since ?? list.state, images));
      bytes += bytesOf(images);
      after = list.sequence;
    }
    const next = `${this.#epoch}:${hasMore ? after : this.#sequence}`;
    return { reports: [...reports.values()], cursor: next, hasMore };
  }

  lists(nodes: readonly string[]): ListsPage {
    const wanted = new Set(nodes);
    const reports: AgentReport[] = [];
    const rest: string[] = [];
    let bytes = 0;
    // If a node has two links, the latest report counts.
    for (const [link, list] of [...this.#lists].reverse()) {
      if (!this.#isCurrent(list) || !wanted.delete(link.node)) continue;
      if (bytes >= pageBytesMax) rest.push(link.node);
      else reports.push(reportOf(link, list, null, list.images));
      bytes += list.bytes;
    }
    return { reports, rest };
  }

  /** An agent whose runtime does not respond stays connected, but stops confirming. */
  #isCurrent({ reportedAt }: NodeList): boolean {
    return this.#env.clock.monotonic() - reportedAt < confirmEveryMs;
  }

  #apply(link: Link, message: RunningMessage): void {
    const before = this.#lists.get(link);
    if (before === undefined && !message.isWhole) return;
    const sequence = ++this.#sequence;
    const { changes, images, state } = updated(before, message, sequence);
    const stored = message.stored ? Float64Array.from(message.stored) : before?.stored;
    const changed = changes.flatMap((change) => change.images);
    const bytes = entryBytes + bytesOf(images) + bytesOf(changed) + (stored?.byteLength ?? 0);
    this.gone(link);
    if (images.length > runningImagesMax || stored === undefined) {
      link.close("a report of running images is invalid");
    } else if (this.#bytes + bytes > this.#bytesMax) {
      const fields = { node: link.node, name: link.hello.name };
      this.#env.log.warn("no room for the running images of a node; it counts as silent", fields);
    } else {
      const { listing, run } = message;
      const reportedAt = this.#env.clock.monotonic();
      const list = { run, listing, state, images, changes, stored, bytes, sequence, reportedAt };
      this.#lists.set(link, list);
      this.#bytes += bytes;
      if (message.stored) this.#deps.onStored(link, before?.stored ?? null);
    }
  }
}

function updated(
  before: NodeList | undefined,
  { images: sent, isWhole }: RunningMessage,
  sequence: number,
): Pick<NodeList, "changes" | "images" | "state"> {
  const base = isWhole ? undefined : before;
  if (base !== undefined && sent.length === 0) return base;
  const all = byDigest([...(base?.images ?? []), ...sent]).values();
  const { images, state } = withState(all.filter(({ count }) => count > 0));
  const changes = base ? [...base.changes, { sequence, since: base.state, images: sent }] : [];
  while (changes.reduce((sum, change) => sum + change.images.length, 0) > changedImagesMax)
    changes.shift();
  return { changes, images: [...images.values()], state };
}

/** A later entry replaces an earlier one. */
function byDigest(images: readonly RunningImage[]): Map<Digest, RunningImage> {
  return new Map(images.map((image) => [image.digest, image]));
}

function bytesOf(images: readonly RunningImage[]): number {
  let bytes = 0;
  for (const { containers, name } of images)
    bytes += containers.reduce((sum, { length }) => sum + length, entryBytes + name.length);
  return bytes;
}

function reportOf(
  { hello, node }: Link,
  { listing, run, state }: NodeList,
  since: string | null,
  images: readonly RunningImage[],
): AgentReport {
  return { node, name: runningName(hello.name), since, state, images, run, listing };
}
