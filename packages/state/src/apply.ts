// Carries out the changes of a plan, one at a time.

import { type Api, ApiError } from "./api.ts";
import type { Change } from "./change.ts";
import { type Conditions, createConditions } from "./conditions.ts";
import { createInventory, type Inventory, type StoredObject } from "./inventory.ts";
import { kinds } from "./kinds/index.ts";
import { type Kind, Refusal } from "./kinds/kind.ts";
import { setsFilter, startsMirror } from "./mirror-order.ts";

export interface Outcome {
  readonly change: Change;
  /** Why the change was not made, or null. */
  readonly error: string | null;
}

export interface ApplyOptions {
  /** Continues after a refused change. */
  readonly keepGoing?: boolean | undefined;
  /** The caller is not a system administrator. */
  readonly isRestricted?: boolean | undefined;
  /** The objects that the plan has read. A change is refused if its object differs by then. */
  readonly basedOn?: readonly StoredObject[];
  onOutcome?(outcome: Outcome): unknown;
}

/** Returns an outcome for each change that it reached. Throws if the server does not respond. */
export async function applyChanges(
  api: Api,
  changes: readonly Change[],
  options: ApplyOptions = {},
): Promise<Outcome[]> {
  const inventory = createInventory(api, options.isRestricted);
  const conditions = options.basedOn && createConditions(options.basedOn);
  const outcomes: Outcome[] = [];
  const failed: Change[] = [];
  for (const change of changes) {
    const kind = kinds.find(({ name }) => name === change.kind) as Kind;
    const blocker = failed.find((each) => blocks(each, change, kind));
    const error = blocker
      ? `skipped, because ${blocker.kind} ${blocker.name} was refused`
      : await attempt(inventory, kind, change, conditions);
    outcomes.push({ change, error });
    await options.onOutcome?.({ change, error });
    if (error === null) continue;
    if (!options.keepGoing) break;
    failed.push(change);
  }
  return outcomes;
}

/**
 * If a parent's creation failed, another object may have its name. If a rule was refused, the rule
 * that it replaces must stay. A mirror stays off without its filter.
 */
function blocks(failed: Change, change: Change, kind: Kind): boolean {
  if (failed.project !== change.project) return false;
  if (setsFilter(failed) && startsMirror(change)) return true;
  if (failed.kind === kind.parent?.name)
    return failed.action === "create" && failed.keys.every((key, at) => key === change.keys[at]);
  return (
    failed.kind === kind.guardedBy?.name ||
    (failed.kind === kind.name && change.warning !== undefined)
  );
}

async function attempt(
  inventory: Inventory,
  kind: Kind,
  change: Change,
  conditions: Conditions | undefined,
): Promise<string | null> {
  const { action, keys, after, fields } = change;
  const key = keys.at(-1) ?? "";
  try {
    const plain = await inventory.scopeOf(kind, keys.slice(0, -1));
    const scope = conditions ? { ...plain, api: conditions.apiFor(plain, kind, change) } : plain;
    if (action === "delete") {
      await kind.remove?.(scope, await inventory.idOf(kind, keys), key);
      await inventory.forget(kind, keys);
    } else if (action === "create" || kind.update === undefined)
      await kind.create(scope, after, key);
    else await kind.update(scope, { id: await inventory.idOf(kind, keys), key, after, fields });
    return null;
  } catch (error) {
    if (error instanceof ApiError) return error.reason || error.message;
    if (error instanceof Refusal) return error.message;
    throw error;
  }
}
