// The inventory: which digests run on which node. It does not depend on the repositories, so it also has
// images that this registry lacks.

import { type Digest, isSubstitute, type RunningImage } from "@sampan/oci/model";
import { digest, empty, fields, json, type Table, table, text, u64 } from "../../base/index.ts";

export interface NodeId {
  /** Who reports the node. The registry takes it from the caller's identity, never from a report. */
  readonly source: string;
  readonly node: string;
}

export interface ReportedNode {
  readonly name: string;
  readonly state: string;
  readonly images: number;
  /** It may be earlier than the last report by `confirmedStepMs`. */
  readonly confirmedMs: number;
}

/** The first report of a substitute digest. A field that is absent limits nothing. */
export interface Sighting {
  readonly name?: string;
  readonly sinceMs?: number;
}

interface Stopped extends Sighting {
  readonly stoppedMs: number;
}

/** The totals of a digest over all nodes. */
export interface RunningTotals extends Sighting {
  readonly nodes: number;
  readonly containers: number;
  /** The name under which the latest node runs it. A substitute keeps its first name. */
  readonly name: string;
}

export type ImageOnNode = NodeId & { readonly digest: Digest };

export const reportedNodes: Table<NodeId, ReportedNode> = table({
  prefix: ["running", 1],
  key: fields({ source: text, node: text }),
  value: json<ReportedNode>(),
  name: "the reported node",
  // No report follows the empty state, so the source sends its whole list.
  repair: ({ nowMs }, { node }) => ({ name: node, state: "", images: 0, confirmedMs: nowMs }),
});

export const nodeImages: Table<ImageOnNode, true> = table({
  prefix: ["running", 2],
  key: fields({ source: text, node: text, digest }),
  value: empty,
  name: "an image of a node",
  repair: "delete",
});

export const imageNodes: Table<ImageOnNode, Omit<RunningImage, "digest">> = table({
  prefix: ["running", 3],
  key: fields({ digest, source: text, node: text }),
  value: json<Omit<RunningImage, "digest">>(),
  name: "the containers of an image on a node",
  repair: () => ({ name: "", count: 1, containers: [] }),
});

/** A digest has this record exactly while it runs somewhere. */
export const runningTotals: Table<Digest, RunningTotals> = table({
  prefix: ["running", 4],
  key: digest,
  value: json<RunningTotals>(),
  name: "the totals of the running image",
  async repair({ transaction, nowMs }, id) {
    const range = imageNodes.range({ digest: id });
    const totals = { nodes: 0, containers: 0, name: "" };
    const rows = imageNodes.withFallback({ name: "", count: 1 });
    for await (const page of rows.pages((read) => read(transaction), range, { limit: 1_000 })) {
      totals.nodes += page.length;
      totals.containers += page.reduce((sum, { value }) => sum + value.count, 0);
    }
    return totals.nodes === 0 ? null : { ...totals, ...(isSubstitute(id) && { sinceMs: nowMs }) };
  },
});

/** When a digest's last container stopped. It stays protected until silence.job.ts removes the record. */
export const stoppedImages: Table<Digest, Stopped> = table({
  prefix: ["running", 12],
  key: digest,
  value: json<Stopped>(),
  name: "the time when the image stopped",
  repair: ({ nowMs }) => ({ stoppedMs: nowMs }),
});

/** An image that has stopped and started again is in both states. */
export type State = "running" | "stopped";

export const stateTables: Record<State, Table<Digest, RunningTotals> | Table<Digest, Stopped>> = {
  running: runningTotals,
  stopped: stoppedImages,
};

/** The digests that ran nowhere before, by the transaction that added them. The scanner removes them. */
export const startedDigests: Table<bigint, { readonly digests: readonly Digest[] }> = table({
  prefix: ["running", 16],
  key: u64,
  value: json<{ readonly digests: readonly Digest[] }>(),
  name: "the list of images that have started to run",
  repair: "delete",
});
