// Reads the nodes that run an artifact, given the digests under which the inventory has it.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RunningImage } from "@sampan/oci/model";
import { hasRows, oneSnapshot } from "../../base/index.ts";
import { imageNodes, type NodeId, reportedNodes, runningTotals } from "./tables.store.ts";

const rowsTogether = 2_000;

export interface RunningNode extends NodeId, Omit<RunningImage, "digest" | "name"> {
  readonly name: string;
  readonly image: string;
  readonly confirmedMs: number;
}

/** Returns false if no node reports, in which case nothing is known about what runs. */
export function isReported(reader: Reader): Promise<boolean> {
  return hasRows(reader, reportedNodes.range());
}

const keyOf = ({ source, node }: NodeId): string => `${source}\0${node}`;

/** A node that runs several of the digests counts once. */
export async function countNodes(
  reader: Reader,
  digests: readonly Digest[],
): Promise<{ nodes: number; containers: number }> {
  const totals = await runningTotals.readable.getMany(reader, digests);
  const containers = totals.reduce((sum, total) => sum + (total?.containers ?? 1), 0);
  if (totals.length === 1 && totals[0]) return { nodes: totals[0].nodes, containers };
  const ids = digests.map((digest) =>
    Array.fromAsync(
      imageNodes.idPages(oneSnapshot(reader), imageNodes.range({ digest }), {
        limit: rowsTogether,
      }),
    ),
  );
  return { nodes: new Set((await Promise.all(ids)).flat(2).map(keyOf)).size, containers };
}

const collator = new Intl.Collator("en", { numeric: true });

/** Returns the nodes by name. With `limit`, it reads only that many of each digest. */
export async function listNodes(
  reader: Reader,
  digests: readonly Digest[],
  limit?: number,
): Promise<RunningNode[]> {
  const entries = imageNodes.withFallback({ name: "", count: 1, containers: [] });
  const rows = digests.map(async (digest) => {
    const range = imageNodes.range({ digest });
    if (limit !== undefined) return entries.scan(reader, range, { limit });
    const pages = entries.pages(oneSnapshot(reader), range, { limit: rowsTogether });
    return (await Array.fromAsync(pages)).flat();
  });
  const groups = [...Map.groupBy((await Promise.all(rows)).flat(), ({ id }) => keyOf(id)).values()];
  const ids = groups.flatMap(([first]) => first?.id ?? []);
  const records = await reportedNodes.readable.getMany(reader, ids);
  const nodes = ids.map(({ source, node }, at): RunningNode => {
    const images = (groups[at] ?? []).map(({ value }) => value);
    return {
      source,
      node,
      name: records[at]?.name || node,
      confirmedMs: records[at]?.confirmedMs ?? 0,
      image: images[0]?.name ?? "",
      count: images.reduce((sum, { count }) => sum + count, 0),
      containers: images.flatMap(({ containers }) => containers),
    };
  });
  return nodes.sort((a, b) => collator.compare(a.name, b.name)).slice(0, limit);
}
