// `sampan gc`: shows the garbage collection backlog, and runs and schedules garbage collection.

import { formatBytes } from "@sampan/env/parse";
import type { ApiGcStatus } from "@sampan/registry/schema";
import { printJson, printTable } from "../output.ts";
import { recurringVerbs } from "./client/recurring.ts";
import { type Noun, verb } from "./client/verb.ts";
import { counted } from "./retention/policy.ts";
import { findStatus, usageText } from "./trash/notices.ts";

const status = verb({
  name: "status",
  description: "Show the content that is waiting for garbage collection.",
  notes: `Stages:
  queued         lost a reference; checked within seconds
  recent         uploaded recently; checked after the grace period
  unreferenced   deleted after the grace period, unless a push references it
                 again
In --json, they are to_look_at, young and condemned.
The gcGrace setting (SAMPAN_GC_GRACE) sets the grace period.
Content in the recycle bin is not garbage yet; see: sampan trash status`,
  examples: ["sampan gc status", "sampan gc status --json | jq .condemned.bytes"],
  async run(call) {
    const { server, terminal, options } = call;
    const { body } = await server.demand("GET /system/gc/status");
    const trash = await findStatus(call);
    if (options.json === true) {
      printJson(terminal, { ...body, trash: trash ?? undefined });
      return;
    }
    printTable(
      terminal,
      ["STAGE", "BLOBS", "MANIFESTS", "LINKS", "SIZE", "OLDEST"],
      [
        row("queued", body.to_look_at),
        row("recent", body.young),
        row("unreferenced", body.condemned),
      ],
    );
    const seconds = body.grace_seconds;
    terminal.out(`grace period: ${seconds} s; a link is a repository's reference to a blob\n`);
    if (trash !== null && trash.entries > 0) terminal.out(`recycle bin: ${usageText(trash)}\n`);
  },
});

function row(name: string, stage: ApiGcStatus["condemned"]): string[] {
  const more = stage.complete ? "" : "+";
  const counts = [stage.blobs, stage.manifests, stage.links].map((count) => `${count}${more}`);
  const oldest = stage.oldest?.replace(/\.\d+Z$/, "Z") ?? "-";
  return [name, ...counts, `${formatBytes(stage.bytes)}${more}`, oldest];
}

function resultOf(attributes: Readonly<Record<string, unknown>>): string | undefined {
  const { freed_space: freed, waiting_space: waits, dry_run: isDry } = attributes;
  if (typeof freed !== "number") return undefined;
  const what = `${formatBytes(freed)}${withManifests(attributes["purged_manifests"])}`;
  if (isDry === true) return `would free ${what}${untaggedText(attributes)}`;
  const more = typeof waits === "number" && waits > 0 ? `, ${formatBytes(waits)} pending` : "";
  return `freed ${what}${more}${untaggedText(attributes)}`;
}

function untaggedText(attributes: Readonly<Record<string, unknown>>): string {
  const { untagged_manifests: count, trashed_manifests: trashed, dry_run: isDry } = attributes;
  if (typeof count !== "number") return "";
  const where = trashed ? `, ${trashed} of them into the recycle bin` : "";
  return `; ${isDry === true ? "would delete" : "deleted"} ${counted(count, "untagged manifest")}${where}`;
}

/** Deleting an untagged image frees no space if its blobs are shared, so the count is shown too. */
function withManifests(count: unknown): string {
  if (typeof count !== "number" || count === 0) return "";
  return count === 1 ? " with 1 manifest" : ` with ${count} manifests`;
}

export const gcNoun: Noun = {
  name: "gc",
  description:
    "Run and inspect garbage collection. Unreferenced content is also deleted automatically.",
  verbs: [
    status,
    ...recurringVerbs<{ dryRun?: boolean; deleteUntagged?: boolean }>({
      words: "gc",
      what: "garbage collection",
      path: "/system/gc",
      queue: "garbage_collection",
      options: [
        { flags: "--dry-run", means: "report what would be freed without deleting it" },
        { flags: "--delete-untagged", means: "also delete untagged artifacts" },
      ],
      defaults: { dry_run: false, delete_untagged: false },
      parameters: ({ dryRun, deleteUntagged }) => ({
        dry_run: dryRun,
        delete_untagged: deleteUntagged,
      }),
      describe: ({ delete_untagged }) => ({
        untagged: delete_untagged === true ? "deleted" : "retained",
      }),
      result: resultOf,
    }),
  ],
};
