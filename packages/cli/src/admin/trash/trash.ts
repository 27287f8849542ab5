// `sampan trash`: lists, restores and purges what is in the recycle bin.

import { formatBytes } from "@sampan/env/parse";
import { ownerOf } from "@sampan/registry/api";
import {
  type ApiDeletedProject,
  type ApiTrashEntry,
  trashMarkHeader,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { parseId, stateOf } from "../client/executions.ts";
import { printList, printRows, type Rows } from "../client/lists.ts";
import { printDone, printObject, yesOption } from "../client/results.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";
import { confirmDeletion, ifShown, runningLines } from "../in-use.ts";
import { causeText } from "../tag-history.ts";
import { entryCount, findStatus, periodText, usageText, warnOfHeld } from "./notices.ts";
import { countsText, restoreVerb, tagsText } from "./restore.ts";
import {
  deletedProjectOption,
  entriesRequest,
  entryPages,
  executionOptions,
  findDeletedProject,
  parseTarget,
  requireEntry,
  type SelectionOptions,
  targetWord,
} from "./selection.ts";

const entryRows: Rows<ApiTrashEntry> = {
  plural: "entries",
  whenEmpty: "nothing found in the recycle bin",
  name: ({ repository, digest }) => `${repository}@${digest}`,
  columns: {
    REPOSITORY: ({ repository }) => repository,
    TAGS: ({ tags = [], tag_count }) => tagsText(tags, tag_count),
    SIZE: ({ kind, size = 0 }) => (kind === "tag" ? "tag only" : formatBytes(size)),
    DELETED: ({ deletion_time }) => wholeSeconds(deletion_time),
    USER: ({ user }) => user,
    CAUSE: ({ cause }) => cause && causeText(cause),
    EXPIRES: ({ expiry_time }) => wholeSeconds(expiry_time),
    DIGEST: ({ digest }) => digest,
  },
};

const projectRows: Rows<ApiDeletedProject> = {
  plural: "deleted projects",
  name: ({ name }) => name,
  columns: {
    ID: ({ project_id }) => project_id,
    PROJECT: ({ name }) => name,
    DELETED: ({ deletion_time }) => wholeSeconds(deletion_time),
    USER: ({ deleted_by }) => deleted_by,
    EXPIRES: ({ expiry_time }) => wholeSeconds(expiry_time),
  },
};

const list = verb<SelectionOptions & { projects?: boolean }>({
  name: "list",
  words: targetWord,
  description: "List what can be restored. The newest entries of each project come first.",
  options: [...executionOptions, { flags: "--projects", means: "list the deleted projects" }],
  quiet: "the names",
  examples: [
    "sampan trash list team-a",
    "sampan trash list team-a/app --retention 12",
    "sampan trash list --projects",
  ],
  async run(call, text?: string) {
    const { projects, retention, replication, json, quiet } = call.options;
    if (projects) {
      const others = { TARGET: text, "--retention": retention, "--replication": replication };
      rejectUnused(others, "with --projects");
      return printList(call, "GET /trash/projects", projectRows);
    }
    const target = await parseTarget(call, text);
    const deleted = await findDeletedProject(call, target);
    if (deleted !== null) return printRows(call, [[deleted]], projectRows);
    await printRows(call, entryPages(call, target), entryRows);
    if (json || quiet) return;
    const bin = await findStatus(call, target.project);
    if (bin === null) return;
    const name = `the recycle bin of ${target.project ?? "all projects"}`;
    if (bin.entries > 0) call.terminal.err(`${name} has ${usageText(bin)}\n`);
    if (bin.retention_seconds === 0) call.terminal.err(`${name} is ${periodText(call, bin)}\n`);
  },
});

const status = verb({
  name: "status",
  words: { "[PROJECT]": "the project; default: all, which needs an administrator" },
  description: "Show the period and the size of the recycle bin.",
  examples: ["sampan trash status", "sampan trash status team-a"],
  async run(call, project?: string) {
    const { route, params } = ownerOf(project);
    const { body: bin } = await call.server.demand(`GET ${route}/trash/status`, { params });
    printObject(call, {
      title: `recycle bin of ${project ?? "all projects"}`,
      facts: { period: periodText(call, bin), content: usageText(bin) },
      json: bin,
    });
  },
});

type PurgeOptions = SelectionOptions & { dryRun?: boolean; yes?: boolean };

const purge = verb<PurgeOptions>({
  name: "purge",
  words: targetWord,
  description:
    "Remove entries from the recycle bin permanently. A project as TARGET selects its " +
    "whole bin. The bytes are deleted within seconds, unless other content uses them, a backup " +
    "is running or garbage collection is paused. Needs a project administrator, and is audited.",
  options: [
    ...executionOptions,
    deletedProjectOption,
    { flags: "--dry-run", means: "list the entries and change nothing" },
    yesOption,
  ],
  examples: ["sampan trash purge team-a/app:leaked", "sampan trash purge team-a --dry-run"],
  async run(call, text?: string) {
    let target = await parseTarget(call, text);
    const deleted = await findDeletedProject(call, target);
    if (deleted !== null) return purgeProject(call, deleted);
    if (text === undefined) throw new CommandFailure("name what to purge, such as a project", 2);
    if (target.project === undefined) {
      const [project = ""] = (await requireEntry(call, target, text)).repository.split("/");
      target = { ...target, project };
    }
    // Two registries may use the same execution ID, and a purge must not take both.
    const { replication, remote } = call.options;
    const isLocal = replication !== undefined && !remote;
    const { params, query: selected } = entriesRequest(call, target);
    const query = isLocal ? { ...selected, remote: false } : selected;
    const isAll = Object.values(query).every((value) => value === undefined);
    // This list includes the other entries of the same artifacts, which the purge removes too.
    const purged = { ...query, purge: true };
    const list = "GET /projects/:project/trash";
    if (call.options.dryRun) return printList(call, list, { ...entryRows, params, query: purged });
    const { headers } = await call.server.demand(list, {
      params,
      query: { ...purged, page_size: 1 },
    });
    const count = Number(headers.get("x-total-count"));
    if (count === 0 && !isAll) throw new CommandFailure(`${text} is not in the recycle bin`);
    const what = isAll
      ? `Everything in the recycle bin of ${text}`
      : `Every entry with an artifact of ${text}`;
    const inUse = call.server.ask("GET /projects/:project/trash/in-use", { params, query });
    await confirmDeletion(
      call,
      `${what} will be purged (${entryCount(count)} now). This cannot be undone.`,
      { running: await runningLines(inUse) },
    );
    const { body } = await call.server.demand("DELETE /projects/:project/trash", {
      params,
      query: {
        ...(isAll ? { all: true } : query),
        mark: ifShown(call, headers.get(trashMarkHeader) ?? undefined),
      },
    });
    printDone(call, { text: `purged ${entryCount(body.entries)}`, json: body });
    warnOfHeld(call, body);
  },
});

async function purgeProject(call: Call<PurgeOptions>, deleted: ApiDeletedProject): Promise<void> {
  if (call.options.dryRun) return printRows(call, [[deleted]], projectRows);
  const what = `deleted project ${deleted.name} and its recycle bin`;
  const params = { id: deleted.project_id };
  await confirmDeletion(call, `The ${what} will be purged. This cannot be undone.`, {
    running: await runningLines(call.server.ask("GET /trash/projects/:id/in-use", { params })),
  });
  const { body } = await call.server.demand("DELETE /trash/projects/:id", { params });
  printDone(call, { text: `purged the ${what}`, json: deleted });
  warnOfHeld(call, body);
}

const jobs = verb({
  name: "jobs",
  words: { "<PROJECT>": "the project name" },
  description: "List the restore jobs. The newest come first.",
  quiet: "the IDs",
  examples: ["sampan trash jobs team-a"],
  run: (call, project) =>
    printList(call, "GET /restores", {
      query: { project },
      plural: "restore jobs",
      name: ({ id }) => id,
      columns: {
        ID: ({ id }) => id,
        STARTED: ({ start_time }) => wholeSeconds(start_time),
        USER: ({ operator }) => operator,
        STATE: stateOf,
        RESULT: ({ counts }) => counts && countsText(counts, true),
      },
    }),
});

const stop = verb({
  name: "stop",
  words: { "<JOB>": "the ID of a restore job" },
  description: "Stop a restore job. What it has restored stays.",
  examples: ["sampan trash stop 14"],
  async run(call, text) {
    const id = parseId(text, "job ID");
    const { body: job } = await call.server.demand("GET /restores/:restore", {
      params: { restore: id },
    });
    if (job.end_time !== undefined) throw new CommandFailure(`restore ${id} has already finished`);
    await call.server.demand("POST /restores/:restore/stop", { params: { restore: id } });
    printDone(call, { text: `stopping restore ${id}`, json: { id } });
  },
});

export const trashNoun: Noun = {
  name: "trash",
  description: "Undo deletions from the recycle bin. To undo a push over a tag, use tag rollback.",
  verbs: [list, restoreVerb, purge, status, jobs, stop],
};
