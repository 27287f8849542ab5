// The health checks of the swarm. Registries, supernodes and agents run them on their own view of it,
// so this file must load nothing else of the registry.

import { type Clock, skewMsMax } from "@sampan/env";
import { countOf, type HealthCheck, roughDuration, shellWord } from "@sampan/env/health";
import type { SwarmView, ViewedNode } from "./swarm-view.core.ts";

export { type SwarmView, viewOfSupernodes } from "./swarm-view.core.ts";

export interface SwarmHealthDeps {
  readonly clock: Pick<Clock, "now">;
  /** The version of this process, or empty if it is not known. */
  readonly version: string;
  readonly view: () => SwarmView | Promise<SwarmView>;
}

type SwarmCheck = HealthCheck<SwarmHealthDeps>;

const page = "/admin/p2p";
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** A restart or a reboot takes less. */
const goneMs = 300_000;
/** An autoscaler removes nodes for good, so the finding expires. */
const goneMsMax = { stopped: hourMs, lost: dayMs };
const caMs = { warning: 180 * dayMs, error: 14 * dayMs };
const namesMax = 5;

const nodeGone: SwarmCheck = {
  name: "swarm-node-gone",
  title: "A P2P node is gone",
  severity: "warning",
  description:
    "An agent has been disconnected for 5 minutes. It is listed for a day, or an hour if it shut down.",
  remedy: "Start the agent, or run `sampan swarm evict NODE`.",
  isLocal: true,
  async run({ clock, view }) {
    const { nodes } = await view();
    // A machine that has lost its data directory joins again under a new ID.
    const machineOf = ({ name, address }: ViewedNode): string => `${name} ${address}`;
    const present = new Set(nodes.filter(({ connected }) => connected).map(machineOf));
    return nodes.flatMap((node) => {
      const departure = node.condition?.departure;
      if (departure !== "stopped" && departure !== "lost") return [];
      const sinceMs = Date.parse(node.last_seen);
      const awayMs = clock.now() - sinceMs;
      const isListed = awayMs >= goneMs && awayMs < goneMsMax[departure];
      if (!isListed || present.has(machineOf(node))) return [];
      const what = departure === "stopped" ? "shut down" : "lost its connection";
      const message = `The agent on ${node.name} ${what} and has not returned.`;
      const remedy =
        "Start the agent, and check it with `sampan agent doctor`. If the node was removed, wait, " +
        `or run \`sampan swarm evict ${shellWord(node.id)}\` on each supernode.`;
      return { object: nameOf(node), message, remedy, page, sinceMs };
    });
  },
};

const nodeBypassing: SwarmCheck = {
  name: "swarm-node-bypassing",
  title: "A node bypasses the P2P network",
  severity: "warning",
  description:
    "In the last hour, an agent read at least 32 MiB, and 80% of its bytes, directly from registries.",
  remedy: "Let the supernodes read those registries.",
  isLocal: true,
  run: async ({ view }) =>
    (await view()).nodes
      .filter(({ connected, condition }) => connected && condition?.bypassing)
      .map((node) => ({
        object: nameOf(node),
        message: `In the last hour, ${node.name} read most layers from registries, not from the swarm.`,
        remedy:
          "Check that the supernodes can reach those registries and that `--sources` allows them. " +
          "Then run `sampan agent doctor --image IMAGE` on the node, and read the agent's log.",
        page,
      })),
};

const oldVersion: SwarmCheck = {
  name: "swarm-old-version",
  title: "A P2P node runs an old version",
  severity: "warning",
  description: "An agent or supernode runs an older release than the registry or a supernode.",
  remedy: "Upgrade and restart it.",
  isLocal: true,
  async run({ version: own, view }) {
    const { nodes, supernodes } = await view();
    const newest = supernodes.reduce(
      (best, { version = "" }) => (best === "" || isOlder(best, version) ? version : best),
      own,
    );
    const members = [
      ...supernodes.map(({ address, version }) => ({ name: `supernode ${address}`, version })),
      ...nodes.flatMap(({ connected, condition, name }) =>
        connected && condition ? { name, version: condition.version } : [],
      ),
    ];
    // There is one finding for each version, so that a rollout does not send a webhook for each node.
    const namesByVersion = new Map<string, string[]>();
    for (const { name, version } of members) {
      if (version === undefined || !isOlder(version, newest)) continue;
      namesByVersion.getOrInsert(version, []).push(name);
    }
    return [...namesByVersion].map(([version, names]) => {
      const more = names.length > namesMax ? " and others" : "";
      const listed = names.sort().slice(0, namesMax).join(", ") + more;
      return {
        object: `version ${version}`,
        message: `Sampan ${version} still runs on ${countOf(names.length, "node")}: ${listed}.`,
        remedy: `Install Sampan ${newest} there, and restart the agent or supernode.`,
        page,
      };
    });
  },
};

const cacheFull: SwarmCheck = {
  name: "swarm-cache-full",
  title: "A P2P cache has no space",
  severity: "warning",
  description: "The disk of an agent or supernode leaves less than 64 MiB for its whole cache.",
  remedy: "Free disk space, or lower `--disk-reserve`.",
  isLocal: true,
  async run({ view }) {
    const { nodes, supernodes } = await view();
    return [
      ...supernodes.filter((each) => each.cache_full).map(({ address }) => `supernode ${address}`),
      ...nodes.filter(({ connected, condition }) => connected && condition?.cache_full).map(nameOf),
    ].map((object) => ({
      object,
      message: `The P2P cache of ${object} cannot keep layers: its disk is short of space or inodes.`,
      remedy: "Free space on that disk, or restart with a lower `--disk-reserve`.",
      page,
    }));
  },
};

const clockSkew: SwarmCheck = {
  name: "swarm-clock-skew",
  title: "The clocks of P2P nodes differ",
  severity: "warning",
  description: "The clocks of an agent and a supernode differ by more than a minute.",
  remedy: "Run `timedatectl set-ntp true` on the machine whose clock is wrong.",
  isLocal: true,
  async run({ view }) {
    const skewed = (await view()).nodes.flatMap(({ connected, condition, name }) => {
      const aheadMs = (condition?.clock_ahead_seconds ?? 0) * 1000;
      if (!connected || Math.abs(aheadMs) <= skewMsMax) return [];
      return `${name} is ${roughDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead" : "behind"}`;
    });
    if (skewed.length === 0) return [];
    // There is one finding, because a supernode's wrong clock differs from that of every node.
    const nodes = countOf(skewed.length, "node");
    const listed = skewed.sort().slice(0, namesMax).join(", ");
    const message = `The clock differs from a supernode's on ${nodes}: ${listed}.`;
    return [{ object: "clocks", message, remedy: clockSkew.remedy, page }];
  },
};

const caExpiry: SwarmCheck = {
  name: "swarm-ca-expiry",
  page: "/admin/keys",
  title: "Expiry of the P2P cluster's CA",
  severity: "error",
  description: "The P2P cluster's CA expires within 180 days (warning) or 14 days (error).",
  remedy: "Run `sampan keys rotate swarm-ca`.",
  isLocal: true,
  async run({ clock, view }) {
    const leftMs = (await view()).caExpiresMs - clock.now();
    if (leftMs > caMs.warning) return [];
    const when = leftMs > 0 ? `expires in ${roughDuration(leftMs)}` : "has expired";
    const message = `The P2P cluster's CA ${when}. Nodes cannot connect without a valid one.`;
    const remedy =
      "Run `sampan keys rotate swarm-ca`. With `--cluster-keys`, or if the CA has expired, run " +
      "`sampan supernode keys DIR --rotate` and copy the files to each supernode.";
    const severity = leftMs > caMs.error ? "warning" : "error";
    return [{ object: "authority.crt", message, remedy, severity }];
  },
};

const rotationMsMax = 15 * 60_000;

const caRotation: SwarmCheck = {
  name: "swarm-ca-rotation",
  title: "The rotation of the P2P cluster's CA is stuck",
  severity: "warning",
  description: "A rotation of the P2P cluster's CA is unfinished after 15 minutes.",
  remedy:
    "Upgrade, start or evict the nodes that it waits for, or give a supernode the new key files.",
  isLocal: true,
  run: async ({ clock, view }) =>
    (await view()).supernodes.flatMap(({ address, ca }) => {
      const sinceMs = Date.parse(ca?.creation_time ?? "");
      if (!ca || ca.stage === "done" || Math.abs(clock.now() - sinceMs) < rotationMsMax) return [];
      const why = ca.waiting_for.join("; ") || "see its log";
      const message = `The supernode ${address} still accepts the old CA: ${why}.`;
      return { object: address, message, remedy: caRotation.remedy, sinceMs, page };
    }),
};

const supernodeUnreachable: SwarmCheck = {
  name: "swarm-supernode-unreachable",
  title: "A supernode is unreachable",
  severity: "warning",
  description: "A supernode does not respond to a registry, an agent or another supernode.",
  remedy: "Start it, or correct its address or token.",
  isLocal: true,
  run: async ({ view }) =>
    (await view()).unreachable.map(({ address, reason, remedy }) => ({
      object: address,
      message: `Cannot use the supernode ${address}: ${reason}.`,
      remedy:
        remedy ??
        "Start it with `sampan serve supernode`, and check the firewalls. If it was removed, " +
          "take it out of `--supernodes` and `--supernode-urls`.",
      page,
    })),
};

const sourceRefused: SwarmCheck = {
  name: "swarm-source-refused",
  title: "A supernode refuses a private source",
  severity: "warning",
  description: "In the last hour, a supernode refused to read a private host that is not listed.",
  remedy: "If nodes may read that host, add it to `--private-sources`.",
  isLocal: true,
  run: async ({ view }) =>
    (await view()).supernodes
      .filter((each) => !each.allows_unlisted_sources && each.unlisted_sources?.length)
      .map(({ address, unlisted_sources: hosts = [] }) => ({
        object: `supernode ${address}`,
        message: `The swarm does not share content of these unlisted private hosts: ${hosts.join(", ")}.`,
        remedy:
          "If all nodes may read them, add them to the supernode's list and restart it: " +
          `\`--private-sources ${shellWord(hosts.join(","))}\`.`,
        page,
      })),
};

export const swarmChecks: readonly SwarmCheck[] = [
  nodeGone,
  nodeBypassing,
  oldVersion,
  cacheFull,
  clockSkew,
  caExpiry,
  caRotation,
  supernodeUnreachable,
  sourceRefused,
];

/** Host names need not be unique. */
function nameOf({ id, name }: ViewedNode): string {
  return `${name} (${id.slice(0, 12)})`;
}

/** Compares the leading numbers. Returns false if either version has none. */
function isOlder(version: string, than: string): boolean {
  const rankOf = (text: string): number => {
    const [, major, minor, patch = 0] = /^(\d+)\.(\d+)(?:\.(\d+))?/.exec(text) ?? [];
    return Number(major) * 1e8 + Number(minor) * 1e4 + Number(patch);
  };
  return rankOf(version) < rankOf(than);
}
