// Parses what a `sampan trash` command selects, and finds those entries or that deleted project.

import type { ApiDeletedProject, ApiTrashEntry } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { parseId } from "../client/executions.ts";
import { findIn, pagesOf } from "../client/lists.ts";
import { parseProject, parseRepositoryOrArtifact } from "../client/names.ts";
import type { Call, VerbOption } from "../client/verb.ts";

export interface SelectionOptions {
  readonly retention?: number;
  readonly replication?: number;
  readonly remote?: boolean;
  readonly deletedProject?: number;
}

export interface Target {
  readonly project?: string;
  /** Without the project. */
  readonly repository?: string;
  readonly tag?: string;
  /** A digest or its start. */
  readonly digest?: string;
}

export const targetWord = {
  "[TARGET]":
    "PROJECT, PROJECT/REPOSITORY, either with @DIGEST, PROJECT/REPOSITORY:TAG, or a digest",
} as const;

export const executionOptions: VerbOption[] = [
  ...["retention", "replication"].map(
    (kind): VerbOption => ({
      flags: `--${kind} <EXECUTION>`,
      means: `select what this ${kind} execution deleted`,
      parse: (text) => parseId(text, "execution ID"),
    }),
  ),
  { flags: "--remote", means: "the execution is one of a registry that replicates to this one" },
];

export const deletedProjectOption: VerbOption = {
  flags: "--deleted-project <ID>",
  means: "select a deleted project by its ID, if its name is in use again",
  parse: (text) => parseId(text, "project ID"),
};

export async function parseTarget(call: Call<SelectionOptions>, text?: string): Promise<Target> {
  const { server, options } = call;
  const { retention, replication, deletedProject } = options;
  if (retention !== undefined) rejectUnused({ "--replication": replication }, "with --retention");
  if (replication === undefined)
    rejectUnused({ "--remote": options.remote }, "without --replication");
  if (deletedProject !== undefined) {
    const others = { TARGET: text, "--retention": retention, "--replication": replication };
    rejectUnused(others, "with --deleted-project");
  }
  if (text === undefined) return {};
  const name = parseProject(text, server.url);
  if (name.includes("/")) {
    const { reference, ...repository } = parseRepositoryOrArtifact(name, server.url);
    if (reference === null) return repository;
    return { ...repository, [name.includes("@") ? "digest" : "tag"]: reference };
  }
  if (/^@?sha\d+:./i.test(name)) return { digest: name.replace("@", "") };
  const [, project, digest] = /^([^:@\s]+)(?:@(.+))?$/.exec(name) ?? [];
  if (project === undefined) {
    const expected = targetWord["[TARGET]"];
    throw new CommandFailure(`invalid target ${JSON.stringify(text)}: expected ${expected}`, 2);
  }
  if (digest !== undefined) return { project, digest };
  const isDigest = /^[0-9a-f]{7,}$/i.test(name) && !(await isVisible(call, name));
  return isDigest ? { digest: name } : { project };
}

async function isVisible({ server }: Call, project: string): Promise<boolean> {
  return (await server.ask("GET /projects/:project", { params: { project } })).status === 200;
}

/** Returns the request that lists or purges the selected entries of a project. */
export function entriesRequest({ options }: Call<SelectionOptions>, target: Target) {
  const { project = "", ...filter } = target;
  const cause = (["retention", "replication"] as const).find((kind) => options[kind] !== undefined);
  const query = { ...filter, cause, execution_id: cause && options[cause], remote: options.remote };
  return { params: { project }, query };
}

/** Without a project, it searches every bin that the user may read. */
export async function* entryPages(
  call: Call<SelectionOptions>,
  target: Target,
): AsyncGenerator<readonly ApiTrashEntry[]> {
  const { server } = call;
  const list = "GET /projects/:project/trash";
  if (target.project !== undefined)
    return yield* pagesOf(server, list, entriesRequest(call, target));
  for await (const projects of pagesOf(server, "GET /projects")) {
    for (const { name: project = "" } of projects) {
      const { params, query } = entriesRequest(call, { ...target, project });
      const { status, text } = await server.ask(list, {
        params,
        query: { ...query, page_size: 1 },
      });
      if (status !== 403 && text !== "[]") yield* pagesOf(server, list, { params, query });
    }
  }
}

/** Returns the newest entry. Throws if there is none, or if several repositories have one. */
export async function requireEntry(call: Call, target: Target, text = ""): Promise<ApiTrashEntry> {
  let newest: ApiTrashEntry | undefined;
  for await (const page of entryPages(call, target)) {
    for (const entry of page) {
      newest ??= entry;
      if (entry.repository === newest.repository) continue;
      throw new CommandFailure(
        `${text} was deleted from ${newest.repository} and from ${entry.repository}; ` +
          `name one, as in ${entry.repository}@${target.digest}`,
        2,
      );
    }
  }
  if (newest !== undefined) return newest;
  throw new CommandFailure(`${text} is not in the recycle bin; see \`sampan trash list\``);
}

/** Returns the deleted project that the command selects. A project that exists takes precedence. */
export async function findDeletedProject(
  call: Call<SelectionOptions>,
  { project, ...narrower }: Target,
): Promise<ApiDeletedProject | null> {
  const { deletedProject: id, retention, replication } = call.options;
  if (id !== undefined) {
    const found = await findIn(
      call.server,
      "GET /trash/projects",
      {},
      (it) => it.project_id === id,
    );
    if (found !== null) return found;
    throw new CommandFailure(
      `no deleted project has the ID ${id}; see \`sampan trash list --projects\``,
    );
  }
  if (project === undefined || (await isVisible(call, project))) return null;
  // A robot may use the bin of a project that it cannot read, and cannot list deleted projects.
  if ((await call.server.ask("GET /trash/projects")).status === 403) return null;
  let newest: ApiDeletedProject | null = null;
  for await (const page of pagesOf(call.server, "GET /trash/projects")) {
    for (const each of page) {
      if (each.name !== project || each.name_taken) continue;
      if (newest === null || each.deletion_time > newest.deletion_time) newest = each;
    }
  }
  const isWhole = Object.keys(narrower).length === 0 && (retention ?? replication) === undefined;
  if (newest === null || isWhole) return newest;
  throw isDeleted(project);
}

export function isDeleted(project: string): CommandFailure {
  return new CommandFailure(
    `the project ${project} is deleted; restore it first with \`sampan trash restore ${project}\``,
  );
}
