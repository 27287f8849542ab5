// Follows what only the IDs show: Harbor has renamed an object, or has deleted it and created another
// of its name. The merge goes by names, so in both cases it would leave the object with the wrong ID.

import { type Entry, entriesOf } from "../entries.ts";
import { immutabilityRule } from "../kinds/immutability.ts";
import { kinds } from "../kinds/index.ts";
import type { Kind } from "../kinds/kind.ts";
import { member } from "../kinds/members.ts";
import { project } from "../kinds/projects.ts";
import { user } from "../kinds/users.ts";
import type { Report } from "./finding.ts";
import {
  differingIds,
  type IdSides,
  idKeyOf,
  keepsIds,
  type Pair,
  type Reservation,
  unitOf,
} from "./ids.ts";
import { applyMerge, forgetUnit, isAsImported } from "./merge.ts";
import { fingerprintOf, type UnitChange } from "./units.ts";

interface Step {
  readonly pair: Pair;
  /** Sampan's object, which is still as an import left it. */
  readonly ours: Entry;
  readonly change: UnitChange;
}

/** Deletions come first, because a renamed object may take the name of a deleted one. */
export function planIdentities(sides: IdSides, reservations: readonly Reservation[]): Step[] {
  const { ledger, source, current } = sides;
  const [stored, wanted] = [current, source].map(
    ({ document }) => new Map(entriesOf(document).map((entry) => [entry.subject, entry])),
  );
  const unchanged = (object: Pair["holder"]) => {
    const entry = object && stored?.get(unitOf(object).subject);
    return entry && isAsImported(ledger, unitOf(entry), fingerprintOf(entry.value))
      ? entry
      : undefined;
  };
  const inHarbor = new Set(source.objects.map(idKeyOf));
  const deletions: Step[] = [];
  const renames: Step[] = [];
  for (const pair of differingIds(reservations, current)) {
    const { theirs, namesake, holder } = pair;
    const { kind, range, state } = theirs;
    // A project has content, and a user has credentials.
    if (kind === project || kind === user || state === "taken") continue;
    // A member that was added without a reservation has its user's ID, which may be in the range too.
    if (kind === member && (holder !== undefined || !keepsIds(ledger))) continue;
    const old = unchanged(namesake);
    const hadHarborsId = Number(namesake?.id) >= range.first && Number(namesake?.id) <= range.last;
    const isGone =
      namesake !== undefined &&
      old !== undefined &&
      hadHarborsId &&
      !inHarbor.has(idKeyOf(namesake));
    const renamed = state === "used" ? unchanged(holder) : undefined;
    if (isGone && (state === "reserved" || renamed !== undefined)) {
      const change = { ...changeOf(old), action: "delete", before: old.value } as const;
      deletions.push({ pair, ours: old, change });
    }
    if (renamed !== undefined && (namesake === undefined || isGone)) {
      const value = wanted?.get(unitOf(theirs).subject)?.value;
      const after = renamedValue(kind, renamed.value, value);
      const change = { ...changeOf(renamed), ...unitOf(theirs), action: "update", after } as const;
      renames.push({ pair, ours: renamed, change });
    }
  }
  return [
    ...deletions.sort((a, b) => kinds.indexOf(b.ours.kind) - kinds.indexOf(a.ours.kind)),
    ...renames,
  ];
}

function changeOf(entry: Entry) {
  return {
    ...unitOf(entry),
    kind: entry.kind.name,
    name: entry.name,
    keys: entry.keys,
    fields: [],
  };
}

/** Changes only what identifies the object. The merge does the rest. */
function renamedValue(kind: Kind, ours: unknown, theirs: unknown): object {
  const [before, after] = [ours, theirs] as { name?: string; enabled?: boolean }[];
  return kind === immutabilityRule
    ? { ...after, enabled: before?.enabled }
    : { ...before, name: after?.name };
}

/** The merge creates what this deletes. If Sampan refuses a step, the object only keeps another ID. */
export async function applyIdentities(
  { sampan, ledger }: IdSides,
  steps: readonly Step[],
  report: Report,
): Promise<void> {
  const changes = steps.map(({ change }) => change);
  const made = new Set(await applyMerge(sampan, ledger, changes, () => undefined));
  for (const step of steps.filter(({ change }) => made.has(change))) {
    if (step.change.action === "update") await forgetUnit(ledger, unitOf(step.ours));
    reportIdentity(step, report);
  }
}

export function reportIdentity({ ours, change }: Step, report: Report): void {
  const message =
    change.action === "delete"
      ? "Harbor has deleted it and created it again, and Sampan follows"
      : `it was ${ours.name} in Harbor, and Sampan follows`;
  report("changed", change.subject, message);
}
