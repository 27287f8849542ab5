// Records which nodes have pulled which image, from the agents' reports (ADR 0071). It has no timer and
// stores nothing: agents report their recent pulls again after a supernode restarts. If an agent lists its
// runtime's images, that list overrides what its finished pulls suggest (runtime-rows.ts).

import { hash } from "node:crypto";
import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import type { Link } from "../../wire/link.ts";
import type { Message, MessageOf, NodeId } from "../../wire/messages.ts";
import {
  type ImageName,
  imageKey,
  type PulledImage,
  pullManifestsMax,
} from "../../wire/roll-out-messages.ts";
import { shortDigest } from "../../wire/running-messages.ts";
import type { StoredImages } from "../running/running-lists.ts";
import { addBytes, type ByteCounts, noBytes } from "../status/statistics.ts";
import { median, rank, timelineOf } from "./analysis.ts";
import { NodeNames, type NodeRow, NodeRows } from "./node-rows.ts";
import { type OriginShare, OriginShares } from "./origin-shares.ts";
import { isSameReceipt, type Receipts } from "./receipts.ts";
import { correctedRow, isUnreported } from "./runtime-rows.ts";
import type { RollOutDetail, RollOutNode, RollOutReader, RollOutSummary } from "./status.ts";

export interface RollOutsDeps {
  readonly receipts: Receipts;
  /** Returns the newest link of each connected agent. */
  readonly agents: () => Iterable<Link>;
  readonly isConnected: (node: NodeId) => boolean;
  /** Returns null if the node does not list the images of its runtime. */
  readonly storedOn: (link: Link) => StoredImages | null;
}

/** At any of these limits, the roll-out that has not changed for the longest is dropped. */
export interface RollOutLimits {
  readonly rollOutsMax: number;
  /** One for each pair of a node and a roll-out. */
  readonly rowsMax: number;
  readonly nodesMax: number;
}

const defaultLimits: RollOutLimits = { rollOutsMax: 200, rowsMax: 100_000, nodesMax: 20_000 };
const swarmNamesMax = 2_048;
/** An agent cannot date a pull further back. */
const ageMsMax = 365 * 24 * 3_600_000;

/** Its times are monotonic, and relative to `createdAt`. */
interface RollOut {
  readonly id: string;
  /** Its receipt stays valid after a rotation of the keys. */
  readonly image: PulledImage;
  readonly createdAt: number;
  readonly manifests: Set<Digest>;
  readonly rows: NodeRows;
  readonly receivedBytes: ByteCounts;
  readonly origin: OriginShare;
  /** True once a node has begun a pull. Until then, reports are of pulls that precede this record. */
  hasSeenBegin: boolean;
  hasMissedReads: boolean;
  savedBytes: number;
  size: number;
  startMs: number;
  updateMs: number;
}

/** The connected agents, without temporary peers. */
interface Audience {
  readonly links: readonly Link[];
  /** Has 1 at the number of each node that is among them. */
  readonly isLinked: readonly (1 | undefined)[];
}

export class RollOuts implements RollOutReader {
  readonly #clock: Clock;
  readonly #deps: RollOutsDeps;
  readonly #limits: RollOutLimits;
  /** By `imageKey`. */
  readonly #all = new Map<string, RollOut>();
  readonly #names = new NodeNames();
  readonly #origins: OriginShares;
  readonly #swarmNames = new BoundedCache<string, true>({ max: swarmNamesMax });
  readonly #startedAt: number;
  #rowCount = 0;

  constructor(clock: Clock, deps: RollOutsDeps, limits = defaultLimits) {
    this.#clock = clock;
    this.#deps = deps;
    this.#limits = limits;
    this.#startedAt = clock.monotonic();
    this.#origins = new OriginShares(clock);
  }

  /** Handles a message. Returns false if it is not about a pull. One without a valid receipt is ignored. */
  take(link: Link, message: Message): boolean {
    if (message.type === "pull-withdrawn") {
      this.#withdraw(link, message.image);
      return true;
    }
    if (message.type !== "pull-begun" && message.type !== "pull-report") return false;
    const rollOut = this.#open(message.image);
    if (rollOut === null) return true;
    if (message.type === "pull-report") this.#record(link, rollOut, message);
    else {
      rollOut.updateMs = this.#nowOf(rollOut);
      rollOut.hasSeenBegin = true;
      this.#origins.claim(rollOut.origin, message.blobs);
    }
    this.#trim();
    return true;
  }

  /** Corrects a node's rows after its runtime has gained or lost images. */
  storedChanged(link: Link, before: StoredImages | null): void {
    for (const rollOut of this.#all.values()) this.#correct(link, rollOut, before);
    this.#trim();
  }

  /** Tells an agent the tag of an image that it is about to preheat. */
  sendTag(link: Link, name: ImageName): void {
    link.send({
      type: "preheat-tag",
      image: { ...name, receipt: this.#deps.receipts.issue(name) },
    });
  }

  /** Notes the `REGISTRY/REPOSITORY` that the status of a swarm shows. */
  namedBySwarm(name: string): void {
    this.#swarmNames.set(name, true);
  }

  readFromOrigin(digest: Digest, bytes: number): void {
    this.#origins.add(digest, bytes);
  }

  /** Fails the running pulls of a node whose last link has closed. It corrects that if it comes back. */
  gone({ node }: Link): void {
    const number = this.#names.find(node)?.number;
    if (number === undefined || this.#deps.isConnected(node)) return;
    for (const rollOut of this.#all.values()) {
      const row = rollOut.rows.counts.pulling > 0 ? rollOut.rows.find(number) : null;
      if (row?.state !== "pulling") continue;
      rollOut.updateMs = this.#nowOf(rollOut);
      const durationMs = Math.max(rollOut.updateMs - row.startMs, 0);
      rollOut.rows.set({ ...row, state: "failed", cause: "disconnected", durationMs });
    }
  }

  list(): RollOutSummary[] {
    const audience = this.#audience();
    const summaries = [...this.#all.values()].map((rollOut) => this.#summarize(rollOut, audience));
    return summaries.sort((a, b) => b.updatedMs - a.updatedMs);
  }

  find(id: string): RollOutDetail | null {
    const rollOut = [...this.#all.values()].find((one) => one.id === id);
    if (rollOut === undefined) return null;
    const audience = this.#audience();
    const baseMs = this.#clock.now() - this.#nowOf(rollOut);
    const { startMs: firstMs } = rollOut;
    const dated = rollOut.rows
      .all()
      .map((row) => (isUnreported(row) ? { ...row, startMs: firstMs } : row));
    const rows = rank(dated, this.#nowOf(rollOut));
    const finished = rows.filter((row) => row.state === "done" && row.cause !== "in-runtime");
    const reported = rows.map((row): RollOutNode => {
      const { bytesPerSecond, durationMs, node, percent, reason, startMs, state } = row;
      const { id = "", name = "" } = this.#names.at(node) ?? {};
      const pull = { reason, startedMs: baseMs + startMs, durationMs, percent, bytesPerSecond };
      return { id, name, isConnected: audience.isLinked[node] === 1, state, pull };
    });
    const ids = new Set(reported.map((node) => node.id));
    const others = audience.links
      .filter((link) => !ids.has(link.node))
      .map((link): RollOutNode => {
        return {
          id: link.node,
          name: link.hello.name,
          isConnected: true,
          state: "not-pulled",
          pull: null,
        };
      })
      .sort((a, b) => (a.name < b.name || (a.name === b.name && a.id < b.id) ? -1 : 1));
    const timeline = timelineOf(rows);
    return {
      ...this.#summarize(rollOut, audience),
      timeline: { ...timeline, startMs: baseMs + timeline.startMs },
      medianMs: median(finished.map((row) => row.durationMs)),
      nodes: [...reported, ...others],
    };
  }

  #open(image: PulledImage): RollOut | null {
    const key = imageKey(image);
    const known = this.#all.get(key);
    if (known !== undefined && isSameReceipt(known.image.receipt, image.receipt)) return known;
    if (!this.#deps.receipts.isValid(image)) return null;
    const rollOut = known ?? {
      id: hash("sha256", key, "hex").slice(0, 16),
      image,
      createdAt: this.#clock.monotonic(),
      manifests: new Set<Digest>(),
      rows: new NodeRows(),
      receivedBytes: noBytes(),
      origin: { readBytes: 0 },
      hasSeenBegin: false,
      hasMissedReads: false,
      savedBytes: 0,
      size: 0,
      startMs: 0,
      updateMs: -ageMsMax,
    };
    this.#all.set(key, rollOut);
    if (known === undefined) for (const link of this.#deps.agents()) this.#correct(link, rollOut);
    return rollOut;
  }

  #record(link: Link, rollOut: RollOut, report: MessageOf<"pull-report">): void {
    const { manifests } = rollOut;
    const earlier = this.#rowOf(link, rollOut);
    const agoMs = Math.min(report.startedAgoMs, ageMsMax);
    const startMs = this.#nowOf(rollOut) - agoMs;
    const durationMs = Math.min(report.durationMs, agoMs);
    const { cause, movedBytes, state } = report;
    const percent = Math.min(report.percent, 100);
    this.#setRow(link, rollOut, { state, cause, percent, startMs, durationMs, movedBytes });
    rollOut.startMs = Math.min(rollOut.startMs, startMs);
    rollOut.updateMs = Math.max(rollOut.updateMs, startMs + durationMs);
    rollOut.size = Math.max(rollOut.size, report.size);
    for (const digest of report.manifests)
      if (manifests.size < pullManifestsMax) manifests.add(digest);
    this.#correct(link, rollOut);
    // A row that the correction deletes was probably counted and deleted before.
    const isNew = (earlier === null || isUnreported(earlier)) && this.#rowOf(link, rollOut);
    addBytes(rollOut.receivedBytes, isNew ? report.total : report.added);
    rollOut.savedBytes += report.saved?.[isNew ? "total" : "added"] ?? 0;
    const isEarlier = !rollOut.hasSeenBegin || rollOut.createdAt + startMs < this.#startedAt;
    rollOut.hasMissedReads ||= isEarlier && report.total.fromPeers + report.total.fromSupernode > 0;
  }

  #correct(link: Link, rollOut: RollOut, before: StoredImages | null = null): void {
    const stored = this.#deps.storedOn(link);
    if (stored === null) return;
    const digests = [rollOut.image.digest, ...rollOut.manifests].map(shortDigest);
    const [has = false, had = false] = [stored, before].map((images) =>
      digests.some((digest) => images?.includes(digest)),
    );
    const row = this.#rowOf(link, rollOut);
    const corrected = correctedRow(row, { has, had, nowMs: this.#nowOf(rollOut) });
    if (corrected === row) return;
    if (corrected === null) this.#deleteRow(link, rollOut);
    else this.#setRow(link, rollOut, corrected);
  }

  #rowOf({ node }: Link, { rows }: RollOut): NodeRow | null {
    const number = this.#names.find(node)?.number;
    return number === undefined ? null : rows.find(number);
  }

  #setRow(link: Link, rollOut: RollOut, row: Omit<NodeRow, "node">): void {
    const known = this.#rowOf(link, rollOut)?.node;
    if (known === undefined) this.#rowCount += 1;
    rollOut.rows.set({ ...row, node: known ?? this.#names.retain(link.node, link.hello.name) });
  }

  /** It needs no receipt, because a node can delete only its own row. */
  #withdraw(link: Link, image: ImageName): void {
    const rollOut = this.#all.get(imageKey(image));
    if (rollOut === undefined) return;
    this.#deleteRow(link, rollOut);
    this.#correct(link, rollOut);
  }

  #deleteRow(link: Link, { rows }: RollOut): void {
    const node = this.#names.find(link.node)?.number;
    if (node === undefined || !rows.delete(node)) return;
    this.#rowCount -= 1;
    this.#names.release(node);
  }

  #trim(): void {
    const { nodesMax, rollOutsMax, rowsMax } = this.#limits;
    while (
      this.#all.size > rollOutsMax ||
      this.#rowCount > rowsMax ||
      this.#names.size > nodesMax
    ) {
      const changedAt = ([, { createdAt, updateMs }]: [string, RollOut]) => createdAt + updateMs;
      const [key, { rows }] = [...this.#all].reduce((a, b) =>
        changedAt(b) < changedAt(a) ? b : a,
      );
      this.#all.delete(key);
      this.#rowCount -= rows.length;
      for (const node of rows.nodes()) this.#names.release(node);
    }
  }

  #nowOf({ createdAt }: RollOut): number {
    return this.#clock.monotonic() - createdAt;
  }

  #audience(): Audience {
    const links = [...this.#deps.agents()].filter((link) => !link.isTemporary);
    const isLinked: (1 | undefined)[] = new Array(this.#names.size);
    for (const link of links) {
      const number = this.#names.find(link.node)?.number;
      if (number !== undefined) isLinked[number] = 1;
    }
    return { links, isLinked };
  }

  #summarize(rollOut: RollOut, { isLinked, links }: Audience): RollOutSummary {
    const { digest, registry, repository, tag } = rollOut.image;
    const baseMs = this.#clock.now() - this.#nowOf(rollOut);
    let notPulled = links.length;
    for (const node of rollOut.rows.nodes()) notPulled -= isLinked[node] ?? 0;
    return {
      id: rollOut.id,
      registry,
      repository,
      tag,
      digest,
      isNamedBySwarm: this.#swarmNames.has(`${registry}/${repository}`),
      manifests: [...rollOut.manifests],
      size: rollOut.size,
      startedMs: baseMs + rollOut.startMs,
      updatedMs: baseMs + rollOut.updateMs,
      counts: { ...rollOut.rows.counts, "not-pulled": notPulled, "not-reporting": 0 },
      connectedNodes: links.length,
      receivedBytes: { ...rollOut.receivedBytes },
      savedBytes: rollOut.savedBytes,
      readBytes: rollOut.origin.readBytes,
      hasMissedReads: rollOut.hasMissedReads,
    };
  }
}
