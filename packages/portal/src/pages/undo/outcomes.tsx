// Sends restores and purges, and reports in a notification what they did and what they left.

import { List, Text } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import type {
  ApiEntryRestore,
  ApiHeldBlob,
  ApiPurged,
  ApiRestored,
  ApiRestoreJob,
  TagRollbackRequest,
} from "@sampan/registry/schema";
import { noSessionRenewal, send } from "../../api/client.ts";
import { describeError, notify } from "../../api/queries.ts";
import { isUnfinished } from "../../components/values.tsx";
import { shortDigest } from "../artifact/artifact-facts.ts";
import { text } from "./messages.ts";

const notesShownMax = 5;
const jobPollMs = 500;

/** `report` gets the outcome, which is otherwise shown in a notification. */
export type Undo = (report?: typeof showOutcome) => Promise<void>;

/** A notification with notes stays until the user closes it. */
function showOutcome(message: string, notes: readonly string[]): void {
  const distinct = [...new Set(notes)];
  const more = distinct.length - notesShownMax;
  const details = (
    <>
      <Text inherit fw={600}>
        {message}
      </Text>
      <List size="sm">
        {distinct.slice(0, notesShownMax).map((note) => (
          <List.Item key={note}>{note}</List.Item>
        ))}
        {more > 0 && <List.Item>{text("more", { count: more })}</List.Item>}
      </List>
    </>
  );
  if (notes.length === 0) notify(message, "green");
  else notify(details, "yellow");
}

/** Undoes deletions, the last one first, with one notification. Another call retries those that failed. */
export function undoAll(undos: readonly Undo[]): () => Promise<void> {
  const left = new Set([...undos].reverse());
  return async () => {
    if (undos.length === 1) return undos[0]?.();
    const notes: string[] = [];
    const errors = new Set<string>();
    for (const undo of left) {
      await undo((message, own) => notes.push(...own.map((note) => `${message}: ${note}`))).then(
        () => left.delete(undo),
        (error) => errors.add(describeError(error)),
      );
    }
    const summary = text("restoredMany", { done: undos.length - left.size, total: undos.length });
    if (notes.length > 0) showOutcome(text("undoneWithNotes"), notes);
    if (left.size > 0) throw new Error(`${summary}: ${[...errors].join("; ")}`);
    if (notes.length === 0) notify(summary, "green");
  };
}

export function conflictText({ tag, digest }: ApiRestored["conflicts"][number]): string {
  return text("conflict", { tag, digest: shortDigest(digest) });
}

export async function restoreEntry(
  project: string,
  entry: ApiEntryRestore,
  report = showOutcome,
): Promise<void> {
  const { repository, digest, tags, conflicts, warnings } = await send(
    "POST /projects/:project/trash/restore",
    { params: { project }, body: entry },
  );
  const name = repository + (tags.length === 1 ? `:${tags[0]}` : `@${shortDigest(digest)}`);
  report(text("restored", { name }), [...warnings, ...conflicts.map(conflictText)]);
}

export async function rollBack(
  repository: string,
  tag: string,
  to: TagRollbackRequest,
  report = showOutcome,
): Promise<void> {
  const params = { ...repositoryParams(repository), tag };
  const { digest, warnings = [] } = await send(`POST ${repositoryRoute}/tags/:tag/rollback`, {
    params,
    body: to,
  });
  report(text("rolledBack", { tag, digest: shortDigest(digest) }), warnings);
}

export async function restoreRepository(repository: string, report = showOutcome): Promise<void> {
  await reportJob(repository, await send("POST /restores", { body: { repository } }), [], report);
}

export async function restoreProject(id: number): Promise<void> {
  const { name, job, warnings } = await send("POST /trash/projects/:id/restore", {
    params: { id },
    body: {},
  });
  await reportJob(name, job, warnings);
}

async function reportJob(
  name: string,
  started: ApiRestoreJob,
  warnings: readonly string[],
  report = showOutcome,
): Promise<void> {
  let job = started;
  while (isUnfinished(job.status)) {
    await new Promise((resolve) => setTimeout(resolve, jobPollMs));
    job = await send("GET /restores/:restore", {
      params: { restore: job.id },
      headers: noSessionRenewal,
    });
  }
  const problems = job.problems.flatMap((step) => step.problem ?? step.conflicts.map(conflictText));
  const notes = [...warnings, ...job.warnings, ...problems];
  if (job.status === "Success") report(text("restored", { name }), notes);
  else report(text("partlyRestored", { name }), [text("seeJob", { id: job.id }), ...notes]);
}

export function reportPurge(purged: ApiPurged): void {
  reportPurges([purged]);
}

/**
 * A leaked secret may be in a layer that stays, so the notification names what uses it. `isGone` recognizes
 * the holders that a later one of these purges has deleted.
 */
export function reportPurges(
  purges: readonly ApiPurged[],
  isGone = (_: ApiHeldBlob) => false,
): void {
  const held = purges.flatMap((each) => each.held).filter((blob) => !isGone(blob));
  const unlisted = Math.max(...purges.map((each) => each.held_count - each.held.length));
  const count = new Set(held.map(({ digest }) => digest)).size + unlisted;
  const holders = held.map(({ holder, repository, manifest }) =>
    repository === null
      ? text("heldElsewhere")
      : text(`held-${holder}`, {
          name: repository + (manifest ? `@${shortDigest(manifest)}` : ""),
        }),
  );
  const message = count === 0 ? text("purged") : text("purgedButHeld", { count });
  showOutcome(
    message,
    purges.every(({ complete }) => complete) ? holders : [text("notAllChecked"), ...holders],
  );
}
