// An administrator replaces the placement rules a few times during the faults, with rules that the
// stores may be unable to meet. In the end, every region must fit the last rules.

import type { Random } from "@sampan/env";
import { encodeRegionKey, keyCoding } from "@sampan/kv/core";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { type ListedRegion, listRegions } from "./pd-regions.ts";
import { fitsRules, isSatisfiable, type SimpleRule } from "./rule-check.ts";
import { siteNames, siteOf } from "./sites.ts";

interface Policy {
  readonly rules: readonly SimpleRule[];
  /** Rules that override the others from a region key on, or null. */
  readonly upper: { readonly startKey: Buffer; readonly rules: readonly SimpleRule[] } | null;
}

const changesMax = 3;
const roles = ["voter", "leader", "follower", "learner"] as const;
/** PD's built-in rule. */
const initial: Policy = { rules: [{ role: "voter", count: 3, sites: siteNames }], upper: null };

export function createRuleChanges(cluster: SimulatedCluster): ClusterFeature | null {
  return cluster.settings.hasRules ? new RuleChanges(cluster) : null;
}

class RuleChanges implements ClusterFeature {
  readonly #cluster: SimulatedCluster;
  #policy = initial;
  /** The requests are sent one at a time, so that the last policy wins. */
  #requests: Promise<unknown> = Promise.resolve();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  start(_client: unknown, durationMs: number): void {
    const { faults, random, world } = this.#cluster;
    for (let left = 1 + random.int(changesMax); left > 0; left -= 1) {
      const policy = this.#draw();
      const fault = {
        type: "rule-change",
        of: describe(policy),
        atMs: random.fraction() * durationMs,
      };
      faults.schedule(world.env, fault, () => this.#set(policy));
    }
  }

  /** Replaces the last policy if the remaining stores cannot meet it. */
  async stop(): Promise<void> {
    const sites = this.#cluster.stores.staying.map((id) => siteOf(`store-${id}`) ?? "");
    const canMeet = ({ rules, upper }: Policy) =>
      isSatisfiable(rules, sites) && isSatisfiable(upper?.rules ?? [], sites);
    let policy = this.#policy;
    while (!canMeet(policy)) policy = this.#draw();
    if (policy !== this.#policy) this.#set(policy);
    await this.#requests;
  }

  async findDivergence(): Promise<string | null> {
    const misfit = (await listRegions(this.#cluster.pd)).find((region) => !this.#fits(region));
    if (misfit === undefined) return null;
    const replicas = misfit.replicas.map(
      ({ role, site, store }) => `${role} on ${store} (${site})`,
    );
    const region = `region ${misfit.id} from key "${misfit.startKey.toString("hex")}"`;
    return `${region} has ${replicas.join(", ")}, but the rules are ${describe(this.#policy)}`;
  }

  #fits({ endKey, replicas, startKey }: ListedRegion): boolean {
    const { rules, upper } = this.#policy;
    // Eviction outranks the rules.
    const checksLeader = replicas.every(({ store }) => store !== this.#cluster.stores.evicted);
    if (upper !== null && startKey.compare(upper.startKey) >= 0) {
      return fitsRules(upper.rules, replicas, { checksLeader });
    }
    const crossesBoundary =
      upper !== null && (endKey === null || endKey.compare(upper.startKey) > 0);
    return !crossesBoundary && fitsRules(rules, replicas, { checksLeader });
  }

  #set(policy: Policy): void {
    this.#policy = policy;
    const body = JSON.stringify(batchOf(policy));
    const request = { method: "POST", path: "/pd/api/v1/config/rules/batch", body };
    this.#requests = this.#requests.then(() => this.#cluster.pd.callApi(request));
  }

  #draw(): Policy {
    const { random, settings } = this.#cluster;
    const rules = drawRules(random, settings.stores);
    const { isRaw, splitKeys } = settings.maintenance;
    const key = splitKeys[random.int(2 * splitKeys.length)];
    if (key === undefined) return { rules, upper: null };
    const coding = keyCoding(settings.node.apiVersion, isRaw ? "raw" : "transactional");
    // Just after a split key, so that only the rule causes a split there.
    const startKey = Buffer.from(encodeRegionKey(coding, Buffer.concat([key, Buffer.from("0")])));
    return { rules, upper: { startKey, rules: drawRules(random, settings.stores) } };
  }
}

/** Draws two to five voters and up to two learners, with at most one rule for each role. */
function drawRules(random: Random, stores: number): readonly SimpleRule[] {
  const anySite = () => random.int(siteNames.length);
  const oneSite = () => siteNames.slice(anySite()).slice(0, 1);
  const someSites = () => (random.int(4) === 0 ? siteNames.toSpliced(anySite(), 1) : siteNames);
  const voters = random.int(2) === 0 ? 3 : 2 + random.int(stores - 1);
  const leaders = random.int(2);
  const followers = voters > 2 && random.int(4) === 0 ? 1 : 0;
  const rules: SimpleRule[] = [
    { role: "voter", count: voters - leaders - followers, sites: someSites() },
    { role: "leader", count: leaders, sites: oneSite() },
    { role: "follower", count: followers, sites: oneSite() },
    {
      role: "learner",
      count: random.int(Math.min(2, stores - voters) + 1),
      sites: random.int(2) === 0 ? oneSite() : siteNames,
    },
  ];
  return rules.filter(({ count }) => count > 0);
}

/** Returns the body of `rules/batch` that replaces any earlier policy with this one. */
function batchOf({ rules, upper }: Policy): readonly object[] {
  const item = (id: string, rule: SimpleRule | undefined, more: object) => {
    if (rule === undefined) return { action: "del", group_id: "pd", id };
    const label_constraints = [{ key: "zone", op: "in", values: rule.sites }];
    const { count, role } = rule;
    const fields = { role, count, label_constraints, location_labels: ["zone"], ...more };
    return { action: "add", group_id: "pd", id, ...fields };
  };
  return roles.flatMap((role, at) => {
    const hasRole = (rule: SimpleRule) => rule.role === role;
    const start_key = upper?.startKey.toString("hex");
    const overriding = { start_key, index: at + 1, override: role === "voter" };
    return [
      item(role === "voter" ? "default" : role, rules.find(hasRole), {}),
      item(`upper-${role}`, upper?.rules.find(hasRole), overriding),
    ];
  });
}

function describe({ rules, upper }: Policy): string {
  const list = (all: readonly SimpleRule[]) =>
    all.map(({ count, role, sites }) => `${count} ${role} at ${sites.join("/")}`).join(", ");
  if (upper === null) return list(rules);
  return `${list(rules)}; from key "${upper.startKey.toString("hex")}": ${list(upper.rules)}`;
}
