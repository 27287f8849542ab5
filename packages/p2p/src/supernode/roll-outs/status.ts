// What a supernode tells about its roll-outs. Times are wall-clock times.

import type { Digest } from "@sampan/oci/model";
import type { ImageName, PullBytes, PullState } from "../../wire/roll-out-messages.ts";
import type { Reason, Timeline } from "./analysis.ts";

export interface RollOutSummary extends ImageName {
  /** The same on every supernode. */
  readonly id: string;
  /** True if one of this supernode's swarms has had the repository in its status. */
  readonly isNamedBySwarm: boolean;
  readonly manifests: readonly Digest[];
  readonly size: number;
  readonly startedMs: number;
  readonly updatedMs: number;
  readonly counts: Readonly<Record<RollOutNode["state"], number>>;
  readonly connectedNodes: number;
  /** What the nodes have received. */
  readonly receivedBytes: PullBytes;
  /** The size of the layers that nodes have rebuilt, less the size of their deltas. */
  readonly savedBytes: number;
  /** What this supernode has read from the origin. */
  readonly readBytes: number;
  /** True if nodes used the swarm before this record began, so that `readBytes` may be too low. */
  readonly hasMissedReads: boolean;
}

export interface RollOutNode {
  readonly id: string;
  readonly name: string;
  readonly isConnected: boolean;
  /** The last two are for connected nodes without a report, and differ in whether the agent can send one. */
  readonly state: PullState | "not-pulled" | "not-reporting";
  readonly pull: {
    readonly reason: Reason | null;
    readonly startedMs: number;
    readonly durationMs: number;
    readonly percent: number;
    readonly bytesPerSecond: number;
  } | null;
}

export interface RollOutDetail extends RollOutSummary {
  readonly timeline: Timeline;
  /** The median duration of the finished pulls. */
  readonly medianMs: number;
  /** By state, each with the longest pull first. The nodes without a report follow, by name. */
  readonly nodes: readonly RollOutNode[];
}

export interface RollOutReader {
  /** Returns the roll-outs, the latest to have changed first. */
  list(): RollOutSummary[];
  find(id: string): RollOutDetail | null;
}
