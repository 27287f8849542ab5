// Draws a seed's cluster settings, in addition to those of a node and its clients.

import type { Env, Random } from "@sampan/env";
import type { MergeOptions } from "@sampan/kv/pd";
import type { LogLimits, StoreOptions, TableLimits } from "@sampan/kv/store";
import { drawNodeSettings, type NodeSettings } from "../kv-node/settings.ts";
import { prefixOf } from "../kv-node/target.ts";
import { drawLives } from "../lives.ts";
import { drawSites, type Sites } from "./sites.ts";
import type { LinkConditions } from "./store-links.ts";
import type { Check } from "./without.ts";

export interface ClusterSettings extends NodeSettings {
  readonly stores: number;
  readonly pdMembers: number;
  /** Null if all machines are at one site and have no labels. */
  readonly sites: Sites | null;
  /** True if placement rules change during the run. Requires sites. */
  readonly hasRules: boolean;
  readonly storeDownMs: number;
  readonly merge: MergeOptions;
  /** Null if no consumer follows the change feed. */
  readonly feed: Pick<StoreOptions, "feedLimits"> | null;
  readonly logLimits: LogLimits;
  readonly tableLimits: TableLimits;
  readonly wakesPerTick: number;
  readonly linkConditions: LinkConditions;
  /** True if a registry stores its metadata in the cluster while the other clients run. */
  readonly hasRegistry: boolean;
}

export const replicas = 3;
const moreStoresMax = 2;
export const operationsMin = 500;
const usualLives = { durationMs: 30_000, moreMs: 1, steps: operationsMin, moreSteps: 1 };
const busyLives = { ...usualLives, moreMs: 5_000, moreSteps: 2_000 };
const seedsPerBusy = 10;
const seedsPerChurn = 8;

/** Split keys that fall between the keys of the workloads. */
export const churnKeys = {
  raw: ["0.1", "0.3", "0.4", "1.0", "1.2", "1.3", "2.0", "2.2"],
  transactional: ["bank/account/1", "bank/account/5", "cycle/1", "cycle/3", "list/0.1", "pair/1"],
};
/** With these splits a push commits blob records, links and events in different regions. */
const registryKeys = ["Sl", "So"];

/** `layout` is a separate random stream for the sites. */
export function drawClusterSettings(
  env: Env,
  layout: Random,
  without: Check | null = null,
): ClusterSettings {
  const { random } = env;
  const lives = drawLives(env, random.int(seedsPerBusy) === 0 ? busyLives : usualLives);
  const node = drawNodeSettings(env, without === "late-prewrites" ? without : null, lives);
  const hasRegistry = node.keys !== "raw" && node.hasRealClients && random.int(4) === 0;
  const sites = layout.int(2) === 0 ? drawSites(layout) : null;
  const sometimes = (min: number, more: number) => random.int(2) * (min + random.int(more));
  return {
    ...node,
    hasRegistry,
    maintenance: drawMaintenance(random, node, hasRegistry ? registryKeys : []),
    stores: replicas + random.int(moreStoresMax + 1),
    pdMembers: random.int(3) === 0 ? 1 : 3,
    storeDownMs: 2_000 + random.int(30_000),
    // The range runs from constant log compaction to none.
    logLimits: {
      logBytesMax: 1_024 << random.int(10),
      entriesKept: random.int(20),
      memoryBytes: 4_096 << random.int(12),
      diskBytes: 16_384 << random.int(10),
    },
    linkConditions: {
      delayMsMax: random.int(30),
      messagesPerLoss: sometimes(5, 100),
      messagesPerEcho: sometimes(5, 100),
      snapshotsPerAbort: sometimes(2, 4),
    },
    sites,
    hasRules: sites !== null && layout.int(4) > 0,
    merge: drawMergeOptions(layout),
    feed: node.keys === "raw" ? null : drawFeed(layout),
    // The range runs from table files for all rows to almost none.
    tableLimits: { inlineBytesMax: 4 ** layout.int(7), bytesPerSecond: 200_000 << layout.int(6) },
    // With 1, a few regions queue to wake as thousands do by default.
    wakesPerTick: 4 ** layout.int(3),
  };
}

/** One seed in four has no feed, and one the default limits. In the others, a few writes fill a queue. */
function drawFeed(random: Random): ClusterSettings["feed"] {
  const kind = random.int(4);
  if (kind >= 2) return kind === 3 ? null : {};
  return {
    feedLimits: { queueBytesMax: 64 << random.int(6), sliceBytes: 4_200 + random.int(4_000) },
  };
}

/** Merging is off in one seed in three. */
function drawMergeOptions(random: Random): MergeOptions {
  const regionBytesMax = random.int(3) === 0 ? 0 : 1024 * 1024;
  return { regionBytesMax, regionKeysMax: 200_000, splitIntervalMs: random.int(3_000) };
}

/** Some seeds get extra split keys, so that regions split throughout the run, in random order. */
function drawMaintenance(
  random: Random,
  { maintenance, node }: NodeSettings,
  more: readonly string[],
) {
  const keyMode = maintenance.isRaw ? "raw" : "transactional";
  const churn = random.int(seedsPerChurn) === 0 ? churnKeys[keyMode] : [];
  const splitKeys = [...maintenance.splitKeys];
  for (const name of [...more, ...churn]) {
    const key = Buffer.concat([prefixOf(node.apiVersion, keyMode), Buffer.from(name)]);
    splitKeys.splice(random.int(splitKeys.length + 1), 0, key);
  }
  return { ...maintenance, splitKeys };
}
