// Draws a seed's settings for a node, its clients and the network between them.

import type { Env } from "@sampan/env";
import type { ApiVersion } from "@sampan/kv/core";
import { transactionGoneMs } from "@sampan/kv/txn";
import { drawLives, type LivesOptions } from "../lives.ts";
import type { MaintenanceOptions } from "./maintenance.ts";
import type { NodeOptions } from "./node.ts";
import { ageMsMax, prefixOf, type TargetOptions } from "./target.ts";
import type { WireConditions } from "./wire.ts";
import type { Check } from "./without.ts";

export interface NodeSettings extends TargetOptions {
  readonly node: NodeOptions;
  readonly lives: LivesOptions;
  /** True if clients use the production client instead of the reference client. */
  readonly hasRealClients: boolean;
  /** Null if clients are never killed. */
  readonly clientLifeMsMax: number | null;
  /** The most that the node's clock falls back after a power loss. */
  readonly clockLossMsMax: number;
  readonly conditions: WireConditions;
  readonly maintenance: MaintenanceOptions;
  /** One disk read in this many is asynchronous. */
  readonly readsPerWait: number;
}

const kinds: readonly (readonly [ApiVersion, TargetOptions["keys"]])[] = [
  ["v1", "transactional"],
  ["v1", "transactional"],
  ["v1", "raw"],
  ["v1ttl", "raw"],
  ["v2", "both"],
  ["v2", "both"],
];

function splitKeysOf(apiVersion: ApiVersion, keys: TargetOptions["keys"]): readonly Buffer[] {
  const raw = ["0.2", "1.1"].map((key) => [prefixOf(apiVersion, "raw"), Buffer.from(key)]);
  const transactional = ["bank/account/3", "list/0.2", "note/label/2"].map((key) => {
    return [prefixOf(apiVersion, "transactional"), Buffer.from(key)];
  });
  const parts = keys === "both" ? [...raw, ...transactional] : keys === "raw" ? raw : transactional;
  return parts.map((part) => Buffer.concat(part));
}

/** How long after a transaction's maximum age its requests may still arrive. */
const lateMsMax = 4_000;

export function drawNodeSettings(
  env: Env,
  without: Check | null,
  lives = drawLives(env),
): NodeSettings {
  const { random } = env;
  // No seed is spent on settings under which these two bugs cannot show.
  const losesLocks = without === "lost-locks";
  const needsEchoes = without === "late-prewrites";
  const usable = losesLocks || needsEchoes ? kinds.filter(([, each]) => each !== "raw") : kinds;
  const [apiVersion, keys] = usable[random.int(usable.length)] ?? (["v2", "both"] as const);
  const regionRowsMax = 100 + random.int(1_000);
  const splitLimits =
    random.int(2) === 0
      ? null
      : {
          regionBytesMax: 100_000,
          partBytes: 50_000,
          regionRowsMax,
          partRows: regionRowsMax / 2,
          splitKeysMax: 10,
        };
  // The `read-times` bug does not divert the production client's reads to the second store.
  const hasRealClients = without !== "read-times" && random.int(2) === 0;
  const isDying = random.int(2) === 0;
  return {
    node: {
      apiVersion,
      without,
      splitLimits: without === "read-times" ? null : splitLimits,
      inMemoryPessimisticLocks: random.int(4) > 0 || losesLocks,
    },
    keys,
    lives,
    hasRealClients,
    clientLifeMsMax: isDying ? lives.durationMs : null,
    clockLossMsMax: random.int(2) * 10_000,
    ttlMs: 50 + random.int(500),
    hasSwaps: random.int(2) === 0,
    conditions: {
      delayMsMax: random.int(10),
      callsPerLoss: random.int(2) * (10 + random.int(200)),
      callsPerEcho: random.int(4) > 0 || needsEchoes ? 2 + random.int(12) : 0,
      // The longest delays outlast restarts, and the records that GC removes.
      echoMsMax: 100 << random.int(9),
    },
    maintenance: {
      pauseMsMax: 500 + random.int(5_000),
      // The second store, which serves the reads, would not see splits.
      splitKeys: without === "read-times" ? [] : splitKeysOf(apiVersion, keys),
      isRaw: keys === "raw",
      retentionMs: (hasRealClients ? transactionGoneMs : ageMsMax) + lateMsMax,
    },
    readsPerWait: random.int(20),
  };
}
