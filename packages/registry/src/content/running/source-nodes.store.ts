// Reads the nodes of one source: their states, and whether more fit.

import type { Reader } from "@sampan/kv/txn";
import { type NodeReport, nodeReportsMax } from "@sampan/oci/model";
import { reportedNodes } from "./tables.store.ts";

/** Twice the largest cluster that Kubernetes supports. */
export const sourceNodesMax = 10_000;

export interface StatePage {
  readonly nodes: { readonly node: string; readonly state: string }[];
  /** The node after which the next page starts, or null at the end. */
  readonly next: string | null;
}

export async function listStates(
  reader: Reader,
  source: string,
  after: string | null,
): Promise<StatePage> {
  const range = reportedNodes.range({ source }, after === null ? null : { source, node: after });
  // No report has the empty state, so the source replaces or removes a damaged record.
  const rows = await reportedNodes
    .withFallback({ state: "" })
    .scan(reader, range, { limit: nodeReportsMax });
  const nodes = rows.map(({ id, value }) => ({ node: id.node, state: value.state }));
  return { nodes, next: nodes[nodeReportsMax - 1]?.node ?? null };
}

/**
 * Returns the new nodes for which the source has no room. Concurrent requests can pass the limit together,
 * but then no later one adds a node.
 */
export async function nodesOverLimit(
  reader: Reader,
  source: string,
  reports: readonly NodeReport[],
): Promise<ReadonlySet<string>> {
  // Only a whole list creates a node.
  const ids = reports
    .filter(({ since, state }) => since === null && state !== null)
    .map(({ node }) => ({ source, node }));
  const exists = await reportedNodes.hasMany(reader, ids);
  const added = ids.filter((_, at) => !exists[at]).map(({ node }) => node);
  if (added.length === 0) return new Set();
  const range = reportedNodes.range({ source });
  const stored = await reportedNodes.scanIds(reader, range, { limit: sourceNodesMax });
  return new Set(added.slice(sourceNodesMax - stored.length));
}
