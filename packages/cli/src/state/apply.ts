// Runs `sampan apply`.

import { errorMessage } from "@sampan/env";
import {
  applyChanges,
  type Change,
  maskedText,
  notesOnDefaults,
  type Plan,
  planChanges,
  type Reading,
  withFollowedRules,
  withProjectDefaults,
  withStoredPatterns,
  withStoredSafeguards,
} from "@sampan/state";
import { confirm } from "../admin/client/results.ts";
import type { Call } from "../admin/client/verb.ts";
import { CommandFailure } from "../failure.ts";
import { printable, printJson } from "../output.ts";
import { invalidDocument, readDocumentFile } from "./document-file.ts";
import { apiOf, printNotes, readServer } from "./server-state.ts";

export interface ApplyOptions {
  readonly file: string;
  readonly dryRun?: boolean;
  readonly prune?: boolean;
  readonly yes?: boolean;
  readonly rotateSecrets?: boolean;
}

const signs = { create: "+", update: "~", delete: "-" } as const;
const valueCharsMax = 200;
const unlistedShownMax = 5;

export async function runApply(call: Call<ApplyOptions>): Promise<void> {
  const { terminal, server, options } = call;
  const { file, prune, rotateSecrets, dryRun = false } = options;
  if (file === "-" && options.passwordStdin) {
    throw new CommandFailure(
      "-f - and --password-stdin both read standard input; use SAMPAN_PASSWORD",
      2,
    );
  }
  const { document, lineOf } = await readDocumentFile(terminal, file);
  const wanted = { document, prune: prune === true };
  const reading = await readServer(server, wanted);
  const { document: current, facts, notes: unread } = reading;
  const listed = withFollowedRules(current, withStoredPatterns(current, document));
  const { document: desired, notes: safeguards } = withStoredSafeguards(current, listed, prune);
  const plan = planChanges(current, withProjectDefaults(current, desired, prune), {
    checksMinimums: true,
    prune,
    rotateSecrets,
    facts,
  });
  const { changes, unlisted } = plan;
  // Pruning cannot remove an object that a document cannot describe.
  const kept = unread.filter(({ code }) => prune && code === "left-out");
  // An account that can only read must be able to check a registry for drift.
  const notes = [
    ...plan.notes,
    ...safeguards,
    ...kept,
    ...notesOnDefaults(current, desired),
    ...plan.denied,
  ].map(({ subject, message }) => ({ subject, message }));
  const problems = [...plan.problems, ...(dryRun ? [] : plan.denied)].map(
    ({ path, subject, message }) => ({
      line: lineOf(path),
      message: `${subject}: ${message}`,
    }),
  );
  if (problems.length > 0) throw invalidDocument(file, problems);

  if (!options.json) printPlan(call, { ...plan, notes });
  if (prune && !dryRun && changes.some(({ warning }) => warning !== undefined)) {
    await confirm(call, "The plan weakens rules that protect images.");
  }
  const { applied, error } = await carryOut(call, dryRun ? [] : changes, reading);
  const total = `${changes.length} ${changes.length === 1 ? "change" : "changes"}`;
  if (options.json) {
    printJson(terminal, {
      dry_run: dryRun,
      changes: changes.map(({ keys, ...shown }) => shown),
      applied,
      error,
      notes,
      unlisted,
    });
  } else if (changes.length === 0) terminal.out("no changes\n");
  else if (error === null)
    terminal.out(dryRun ? `dry run: would apply ${total}\n` : `applied ${total}\n`);
  const failed = changes[applied];
  if (error === null || failed === undefined) return;
  const cause = printable(`cannot ${titleOf(failed)}: ${error}`);
  throw new CommandFailure(
    `${cause}\napplied ${applied} of ${total}; correct the cause and apply again`,
  );
}

/** Stops at the first change that is refused or gets no response. */
async function carryOut({ server }: Call, changes: readonly Change[], reading: Reading) {
  const result = { applied: 0, error: null as string | null };
  const api = apiOf(server, () => objectOf(changes[result.applied] as Change));
  try {
    await applyChanges(api, changes, {
      isRestricted: reading.facts.rights !== undefined,
      basedOn: reading.objects,
      onOutcome({ error }) {
        if (error === null) result.applied += 1;
        result.error = error;
      },
    });
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    result.error = errorMessage(error);
  }
  return result;
}

const objectOf = ({ kind, name }: Change) => `${kind} ${name}`.trimEnd();
const titleOf = (change: Change) => `${change.action} ${objectOf(change)}`;

function printPlan({ terminal }: Call, { changes, notes, unlisted }: Plan): void {
  for (const change of changes) {
    const details = [
      ...detailsOf(change),
      ...(change.warning ? [`warning: ${change.warning}`] : []),
      ...(change.notice ? [`note: ${change.notice}`] : []),
    ];
    const lines = [
      `${signs[change.action]} ${titleOf(change)}`,
      ...details.map((line) => `    ${line}`),
    ];
    terminal.out(`${lines.map(printable).join("\n")}\n`);
  }
  printNotes(terminal, notes);
  if (unlisted.length === 0) return;
  const more =
    unlisted.length > unlistedShownMax ? ` and ${unlisted.length - unlistedShownMax} more` : "";
  const message = unlisted.slice(0, unlistedShownMax).join(", ") + more;
  // Pruning would read the other projects, and keep what they use.
  printNotes(terminal, [{ subject: "--prune may also remove or change", message }]);
}

function detailsOf({ action, fields, before, after }: Change): string[] {
  if (action === "delete") return [];
  const describe = (old: unknown, value: unknown) =>
    action === "create" ? shown(value) : `${shown(old)} -> ${shown(value)}`;
  if (typeof after !== "object") return [describe(before, after)];
  return fields.flatMap((name) => {
    const [old, value] = [before, after].map(
      (each) => (each as Record<string, unknown> | undefined)?.[name],
    );
    if (action === "create" && ["name", "user", "group"].includes(name)) return [];
    // The server does not say whether a user or robot has a secret, so there is no old value.
    const isRotated = action === "update" && old === undefined && shown(value) === "(secret)";
    if (isRotated || maskedText(old) === maskedText(value)) return `${name}: secret is set`;
    if (!Array.isArray(old) || !Array.isArray(value)) return `${name}: ${describe(old, value)}`;
    const only = (items: unknown[], others: unknown[], verb: string) => {
      const texts = new Set(others.map(maskedText));
      return items
        .filter((item) => !texts.has(maskedText(item)))
        .map((item) => `${name}: ${verb} ${shown(item)}`);
    };
    return [...only(old, value, "remove"), ...only(value, old, "add")];
  });
}

function shown(value: unknown): string {
  const text = (maskedText(value) ?? "(default)").replaceAll('"(secret)"', "(secret)");
  return text.length > valueCharsMax ? `${text.slice(0, valueCharsMax)}…` : text;
}
