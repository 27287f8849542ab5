// Examines one image with the built-in scanner. The caller decides how to wait for advisories, and
// whether to store the result.

import type { Transaction } from "@sampan/kv/txn";
import type { NeededEcosystems } from "@sampan/scanner/coverage";
import { withSnapshot } from "../../../base/index.ts";
import {
  externalFindings,
  layerLists,
  type ManifestOf,
  type ScannerInfo,
  type ScanResult,
} from "../../../content/index.ts";
import type { Advisories } from "../../advisories/advisories.job.ts";
import { gapsOfScan } from "../coverage/gaps.core.ts";
import { hashInventory } from "../matching/inventory-hash.ts";
import { encodeKeyHashes } from "../matching/key-hashes.core.ts";
import { registerSummary } from "../matching/matched-revision.store.ts";
import type { RematchDeps } from "../matching/rematch.job.ts";
import { summarize } from "../scan.core.ts";

export interface BuiltInDeps extends RematchDeps {
  readonly builtIn: ScannerInfo;
  readonly advisories: Pick<Advisories, "requestLoads" | "optIn"> | null;
}

export interface Scanned {
  readonly result: ScanResult;
  /** Stores what the report is read from. */
  write(transaction: Transaction): Promise<void>;
}

interface Caller {
  readonly signal: AbortSignal;
  log(line: string): void;
  waitFor(loader: Pick<Advisories, "requestLoads">, needed: NeededEcosystems): Promise<void>;
}

export async function scanWithBuiltIn(
  deps: BuiltInDeps,
  image: ManifestOf,
  { signal, log, waitFor }: Caller,
): Promise<Scanned> {
  const { env, store, inventories, advisories } = deps;
  const listed = await inventories.index(image, log, signal);
  const inventory = await withSnapshot(store, (reader) => inventories.merge(reader, listed.layers));
  const system = inventory.distribution?.name ?? "none";
  log(`found ${inventory.packages.length} packages; distribution: ${system}`);
  const { neededEcosystems } = await import("@sampan/scanner/coverage");
  if (advisories) await waitFor(advisories, neededEcosystems(inventory, advisories.optIn));
  const { revision, matched } = await withSnapshot(store, async (reader) => {
    const feed = await deps.matcher(reader);
    return { revision: feed.revision, matched: await feed.match(inventory) };
  });
  const keyHashes = encodeKeyHashes(matched.keys);
  const vulnerableHashes = encodeKeyHashes(matched.vulnerableKeys);
  return {
    result: {
      scanner: deps.builtIn,
      summary: summarize(matched.findings, gapsOfScan(matched, inventory, listed)),
      feedRevision: revision,
      generatedMs: env.clock.now(),
      inventoryHash: hashInventory(inventory),
    },
    async write(transaction) {
      layerLists.put(transaction, image, { ...listed, keyHashes, vulnerableHashes });
      externalFindings.delete(transaction, image);
      await registerSummary(transaction, revision);
    },
  };
}
