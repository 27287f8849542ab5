// Checks regions against placement rules by trying every assignment of peers to rules. It shares no
// code with PD's scheduler.

import type { StoreId } from "@sampan/kv/core";

export interface SimpleRule {
  readonly role: "leader" | "voter" | "follower" | "learner";
  readonly count: number;
  /** The sites whose stores qualify. */
  readonly sites: readonly string[];
}

export interface Replica {
  readonly store: StoreId;
  readonly site: string;
  readonly role: "leader" | "follower" | "learner";
}

/** The roles of replicas that satisfy each role of a rule. */
const accepted: Readonly<Record<SimpleRule["role"], readonly Replica["role"][]>> = {
  leader: ["leader"],
  voter: ["leader", "follower"],
  follower: ["follower"],
  learner: ["learner"],
};

/** Returns true if there are enough stores for the rules, given the site of each store. */
export function isSatisfiable(rules: readonly SimpleRule[], sites: readonly string[]): boolean {
  return canAssign(slotsOf(rules), sites, (rule, site) => rule.sites.includes(site));
}

/** Returns true if the rules ask for exactly these replicas. */
export function fitsRules(
  rules: readonly SimpleRule[],
  replicas: readonly Replica[],
  { checksLeader }: { readonly checksLeader: boolean },
): boolean {
  const slots = slotsOf(rules);
  const serves = (rule: SimpleRule, { role, site }: Replica) => {
    const wanted = checksLeader || rule.role === "learner" ? rule.role : "voter";
    return rule.sites.includes(site) && accepted[wanted].includes(role);
  };
  return slots.length === replicas.length && canAssign(slots, replicas, serves);
}

function slotsOf(rules: readonly SimpleRule[]): readonly SimpleRule[] {
  return rules.flatMap((rule) => Array.from({ length: rule.count }, () => rule));
}

function canAssign<Candidate>(
  [slot, ...rest]: readonly SimpleRule[],
  candidates: readonly Candidate[],
  serves: (rule: SimpleRule, candidate: Candidate) => boolean,
): boolean {
  if (slot === undefined) return true;
  return candidates.some((candidate, at) => {
    return serves(slot, candidate) && canAssign(rest, candidates.toSpliced(at, 1), serves);
  });
}
