// Decides which features the cluster uses. A feature is enabled, permanently, once every PD member
// and every store that is not a tombstone has advertised it. From then on, nodes without it are
// refused.
//
// What a store advertised is kept only in memory. It may have been rolled back under another PD
// leader, so each leader must hear from every store itself. A store advertises before it opens its
// Raft groups and in every heartbeat. A request without features withdraws them.

import { type Env, IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import {
  type Feature,
  keepsRestoredFeature,
  missingFeatures,
  supportedFeatures,
  tooOldMessage,
} from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { PdMembers } from "./pd-members.ts";
import { featurePrefix, readRecords } from "./records.ts";
import type { Stores } from "./stores.ts";

/** An item of `GET /pd/api/v1/features`. */
export type FeatureStatus = {
  readonly name: string;
  readonly enabled: boolean;
  /** The nodes that are older or have not reported, such as "store 4" or "PD member pd-2". */
  readonly waitingFor: readonly string[];
};

export interface FeatureDeps {
  readonly engine: Engine;
  readonly stores: Pick<Stores, "all" | "byId" | "hasLeft" | "setKeepsRestored">;
  readonly members: () => PdMembers;
  /** See `PlacementDriverOptions.persistFeatures`. */
  readonly persist: boolean;
}

export class Features {
  readonly #env: Env;
  readonly #deps: FeatureDeps;
  readonly #enabled: Set<string>;
  readonly #advertised = new Map<bigint, readonly string[]>();
  /** No store is admitted while a feature is being enabled. */
  readonly #mutex = new Mutex();

  constructor(env: Env, deps: FeatureDeps, enabled: readonly string[]) {
    this.#env = env;
    this.#deps = deps;
    this.#enabled = new Set(enabled);
  }

  get enabled(): readonly string[] {
    return [...this.#enabled];
  }

  isEnabled(feature: Feature): boolean {
    return this.#enabled.has(feature);
  }

  /** Explains to an operator why the feature cannot be used yet. Returns null if it is enabled. */
  refusal(feature: Feature): string | null {
    if (this.isEnabled(feature)) return null;
    const nodes = this.#waitingFor(feature).join(", ") || "the next store heartbeat";
    return (
      `the feature ${feature} is not enabled until every node runs a release that supports it ` +
      `(waiting for ${nodes}): upgrade, start or remove those nodes`
    );
  }

  status(): readonly FeatureStatus[] {
    return supportedFeatures.map((name) => {
      const enabled = this.isEnabled(name);
      return { name, enabled, waitingFor: enabled ? [] : this.#waitingFor(name) };
    });
  }

  /**
   * Records what a store supports, and enables the features that all nodes now have. Returns the
   * reason if the store is too old. Otherwise `register` runs first, before anything is enabled.
   */
  admit(
    id: bigint,
    supported: readonly string[],
    register?: () => Promise<void>,
  ): Promise<string | null> {
    return this.#mutex.run(async () => {
      const missing = missingFeatures(this.#enabled, supported);
      if (missing.length > 0) return tooOldMessage(`store ${id}`, missing);
      await register?.();
      const store = this.#deps.stores.byId(id);
      if (store === null) return null;
      const keepsRestored = supported.includes(keepsRestoredFeature);
      if (keepsRestored !== (store.keepsRestored ?? false))
        await this.#deps.stores.setKeepsRestored(id, keepsRestored);
      const known = supportedFeatures.filter((name) => supported.includes(name));
      this.#advertised.set(id, known);
      await this.#enable();
      return null;
    });
  }

  async #enable(): Promise<void> {
    const due = supportedFeatures.filter((name) => {
      return !this.isEnabled(name) && this.#waitingFor(name).length === 0;
    });
    if (due.length === 0) return;
    const batch = createWriteBatch();
    for (const name of due) {
      batch.put("raft", Buffer.concat([featurePrefix, Buffer.from(name)]), Buffer.alloc(0));
    }
    if (this.#deps.persist) {
      await this.#deps.engine.write(batch, { sync: true });
      this.#env.log.info("enabled cluster features", { features: due.join(", ") });
    }
    for (const name of due) this.#enabled.add(name);
  }

  #waitingFor(feature: Feature): readonly string[] {
    const { members, stores } = this.#deps;
    const { all, featuresOf = () => supportedFeatures } = members();
    const present = stores.all().filter(({ id }) => !stores.hasLeft(id));
    if (present.length === 0) return ["the first store"];
    const oldMembers = all.filter(({ memberId }) => !featuresOf(memberId).includes(feature));
    const oldStores = present.filter(({ id }) => !this.#advertised.get(id)?.includes(feature));
    return [
      ...oldMembers.map(({ name }) => `PD member ${name}`),
      ...oldStores.map(({ id }) => `store ${id}`),
    ];
  }
}

/** Returns the feature that a record key enables, or null for any other key. */
export function featureOfKey(key: Buffer): string | null {
  const isFeature = key.subarray(0, featurePrefix.length).equals(featurePrefix);
  return isFeature ? key.subarray(featurePrefix.length).toString() : null;
}

/** Fails with the `IoError` `too-old` if a later release has enabled a feature. */
export async function readEnabledFeatures(engine: Engine): Promise<readonly string[]> {
  const records = await readRecords(engine, featurePrefix);
  const enabled = records.flatMap(({ key }) => featureOfKey(key) ?? []);
  const missing = missingFeatures(enabled, supportedFeatures);
  if (missing.length === 0) return enabled;
  throw new IoError("too-old", tooOldMessage("this placement driver", missing));
}
