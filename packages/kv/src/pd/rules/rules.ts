// PD's record of the placement rules. All rules are one JSON record, so a change is atomic.

import { err, ok, type Result } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import {
  defaultRule,
  type PlacementRule,
  parseRule,
  type Region,
  RuleSet,
  ruleName,
  rulesMax,
  ruleToJson,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { corrupt, placementRulesKey } from "../records.ts";

export type RuleChange =
  | { readonly type: "set"; readonly rule: PlacementRule }
  | { readonly type: "delete"; readonly groupId: string; readonly id: string };

/** Stands for the built-in default rule in the record, so that its count follows `--replicas`. */
const builtInMarker = "default";

export class Rules {
  readonly #engine: Engine;
  readonly #mutex = new Mutex();
  readonly #builtIn: PlacementRule;
  #current: RuleSet;

  constructor(engine: Engine, builtIn: PlacementRule, rules: readonly PlacementRule[]) {
    this.#engine = engine;
    this.#builtIn = builtIn;
    this.#current = new RuleSet(rules);
  }

  get current(): RuleSet {
    return this.#current;
  }

  /** Returns whether the rules are only the built-in default rule. */
  isBuiltIn(rules: readonly PlacementRule[]): boolean {
    return rules.length === 1 && rules[0] === this.#builtIn;
  }

  /** Returns whether two adjacent regions may merge: no rule starts or ends in or between them. */
  mayMerge(left: Region, right: Region): boolean {
    return this.#current.splitKeys({ startKey: left.startKey, endKey: right.endKey }).length === 0;
  }

  /** Applies all changes durably, or returns why the resulting rules would be invalid. */
  change(changes: readonly RuleChange[]): Promise<Result<null, string>> {
    return this.#mutex.run(async () => {
      const builtIn = this.#builtIn;
      const byName = new Map(this.#current.rules.map((rule) => [ruleName(rule), rule]));
      for (const change of changes) {
        if (change.type === "delete") byName.delete(ruleName(change));
        else
          byName.set(ruleName(change.rule), isSame(change.rule, builtIn) ? builtIn : change.rule);
      }
      if (byName.size > rulesMax) {
        return err(`there would be ${byName.size} rules; the limit is ${rulesMax}`);
      }
      const next = new RuleSet([...byName.values()]);
      const problem = next.problem();
      if (problem !== null) return err(problem);
      const record = next.rules.map((rule) =>
        rule === builtIn ? builtInMarker : ruleToJson(rule),
      );
      const batch = createWriteBatch();
      batch.put("raft", placementRulesKey, Buffer.from(JSON.stringify(record)));
      await this.#engine.write(batch, { sync: true });
      this.#current = next;
      return ok(null);
    });
  }
}

function isSame(a: PlacementRule, b: PlacementRule): boolean {
  return JSON.stringify(ruleToJson(a)) === JSON.stringify(ruleToJson(b));
}

/** Fails with `corrupt` on a malformed record. */
export async function openRules(engine: Engine, replicas: number): Promise<Rules> {
  const builtIn = defaultRule(replicas);
  const record = await engine.get("raft", placementRulesKey, null);
  const items = record === null ? [builtInMarker] : parseJson(record.toString());
  if (!Array.isArray(items)) throw corrupt(placementRulesKey, "expected a JSON list");
  const rules = items.map((item) => {
    const rule = item === builtInMarker ? ok(builtIn) : parseRule(item);
    if (!rule.ok) throw corrupt(placementRulesKey, rule.error);
    return rule.value;
  });
  return new Rules(engine, builtIn, rules);
}

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
