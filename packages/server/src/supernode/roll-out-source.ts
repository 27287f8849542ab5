// Reports a supernode's roll-outs to the management API, its job port and the visitors of its admin port.

import { createHmac } from "node:crypto";
import type { Env } from "@sampan/env";
import type { RollOutNode, RollOutReader, RollOutSummary } from "@sampan/p2p/supernode";
import type { RollOutSource } from "@sampan/registry";
import type { ApiRollOut, ApiRollOutNode } from "@sampan/registry/schema";
import type { RunningSupernode } from "./running-supernode.ts";

const slowestMax = 10;
const pageSizeMax = 500;

/** `current` returns null while no supernode runs. */
export function createRollOutSource(
  current: () => { readonly rollOuts?: RollOutReader | undefined } | null,
): RollOutSource {
  return {
    list: ({ digest, repository }) =>
      (current()?.rollOuts?.list() ?? [])
        .filter((one) => repository === undefined || one.repository === repository)
        .filter((one) => [undefined, one.digest, ...one.manifests].some((own) => own === digest))
        .map(formatRollOut),
    find(id) {
      const found = current()?.rollOuts?.find(id) ?? null;
      if (found === null) return null;
      const { startMs, stepMs, ...counts } = found.timeline;
      const slowest = found.nodes.slice(0, slowestMax).filter(({ pull }) => pull !== null);
      return {
        ...formatRollOut(found),
        progress: { start_time: timeOf(startMs), step_seconds: stepMs / 1000, ...counts },
        slowest: slowest.map(formatNode),
        median_seconds: secondsOf(found.medianMs),
      };
    },
    nodes(id, { limit, name = "", offset, state }) {
      const part = name.toLowerCase();
      const nodes = current()
        ?.rollOuts?.find(id)
        ?.nodes.filter((node) => state === undefined || node.state === state)
        .filter((node) => node.name.toLowerCase().includes(part));
      if (nodes === undefined) return null;
      const page = nodes.slice(offset, offset + Math.min(limit, pageSizeMax));
      return { total: nodes.length, nodes: page.map(formatNode) };
    },
  };
}

/**
 * Reveals no more names than `/swarms` and `/nodes` have: no tag, no name of a disconnected node, and no
 * repository of a closed registry. A repository that only agents have reported is hidden too, because this
 * supernode may never have asked its registry, and so not know that it is closed.
 *
 * An ID is a hash of those names and would confirm a guess, so it is replaced. Create the source once,
 * because the IDs differ for each.
 */
export function createVisitorRollOutSource(
  env: Pick<Env, "random">,
  supernode: Pick<RunningSupernode, "requiresLogin" | "rollOuts">,
): RollOutSource {
  const secret = env.random.bytes(32);
  const aliasOf = (id: string): string =>
    createHmac("sha256", secret).update(id).digest("hex").slice(0, id.length);
  const hide = (rollOut: RollOutSummary): RollOutSummary => {
    const isClosed = supernode.requiresLogin?.(rollOut.registry) === true;
    const names = isClosed || !rollOut.isNamedBySwarm ? { registry: "", repository: "" } : {};
    return { ...rollOut, ...names, id: aliasOf(rollOut.id), tag: "" };
  };
  const rollOuts: RollOutReader = {
    list: () => supernode.rollOuts?.list().map(hide) ?? [],
    find(alias) {
      const id = supernode.rollOuts?.list().find((one) => aliasOf(one.id) === alias)?.id;
      const found = id === undefined ? null : supernode.rollOuts?.find(id);
      if (!found) return null;
      const nodes = found.nodes.map((node, index) =>
        node.isConnected ? node : { ...node, id: String(index), name: "" },
      );
      return { ...found, ...hide(found), nodes };
    },
  };
  return createRollOutSource(() => ({ rollOuts }));
}

function formatRollOut(rollOut: RollOutSummary): ApiRollOut {
  const { "not-pulled": notPulled, "not-reporting": notReporting, ...counts } = rollOut.counts;
  const { fromPeers, fromSource, fromSupernode } = rollOut.receivedBytes;
  return {
    id: rollOut.id,
    registry: rollOut.registry.toLowerCase(),
    repository: rollOut.repository,
    ...(rollOut.tag === "" ? {} : { tag: rollOut.tag }),
    digest: rollOut.digest,
    manifests: [...rollOut.manifests],
    size: rollOut.size,
    start_time: timeOf(rollOut.startedMs),
    update_time: timeOf(rollOut.updatedMs),
    counts: { ...counts, not_pulled: notPulled, not_reporting: notReporting },
    connected_nodes: rollOut.connectedNodes,
    bytes: {
      from_peers: fromPeers,
      from_supernode: fromSupernode,
      from_origin: rollOut.readBytes + fromSource,
      ...(rollOut.hasMissedReads && { from_origin_incomplete: true }),
      direct: fromSource,
      saved_by_deltas: rollOut.savedBytes,
    },
  };
}

function formatNode({ id, isConnected, name, pull, state }: RollOutNode): ApiRollOutNode {
  const node = { id, name, connected: isConnected, state };
  if (pull === null) return node;
  return {
    ...node,
    ...(pull.reason === null ? {} : { reason: pull.reason }),
    start_time: timeOf(pull.startedMs),
    duration_seconds: secondsOf(pull.durationMs),
    percent: pull.percent,
    bytes_per_second: Math.round(pull.bytesPerSecond),
  };
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

function secondsOf(ms: number): number {
  return Math.round(ms) / 1000;
}
