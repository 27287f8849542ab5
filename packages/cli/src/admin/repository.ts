// `sampan repository`: lists, shows and deletes repositories.

import { formatBytes } from "@sampan/env/parse";
import { type RepositoryRef, repositoryRoute } from "@sampan/registry/api";
import {
  type ApiRepository,
  type ApiRepositorySize,
  sumRepositorySize,
} from "@sampan/registry/schema";
import { invalidValue } from "../input.ts";
import { pagesOf, printRows } from "./client/lists.ts";
import { parseRepository, parseRepositoryOrArtifact } from "./client/names.ts";
import { conditions, fuzzy } from "./client/paths.ts";
import { printDone, printObject, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";
import { confirmDeletion, ifShown, runningLines } from "./in-use.ts";
import {
  type DeleteOptions,
  permanentOption,
  prepareUndo,
  rejectIfDeleted,
  warnOfHeld,
} from "./trash/notices.ts";

const repositoryWord = { "<REPOSITORY>": "PROJECT/REPOSITORY" } as const;

type Measured = Partial<ApiRepository & ApiRepositorySize>;

/** Returns no fields if the server has no sizes, or if the user may not read them. */
async function readSize(server: ServerClient, params: RepositoryRef): Promise<Measured> {
  const first = await server.ask(`GET ${repositoryRoute}/size`, { params });
  if ([403, 404].includes(first.status)) return {};
  if (!first.ok) throw server.refused(first);
  return sumRepositorySize(async (cursor) => {
    const { body } = cursor
      ? await server.demand(`GET ${repositoryRoute}/size`, { params, query: { cursor } })
      : first;
    return body ?? {};
  });
}

async function* withSizes(server: ServerClient, pages: AsyncIterable<readonly Measured[]>) {
  for await (const page of pages) {
    const rows: Measured[] = [];
    for (const row of page) {
      const named = parseRepository(row.name ?? "", server.url);
      rows.push({ ...row, ...(await readSize(server, named)) });
    }
    yield rows;
  }
}

const sizeText = (bytes: number | undefined) =>
  bytes === undefined ? undefined : formatBytes(bytes);

function storedSizeText({ size, size_state: state }: Measured): string | undefined {
  if (state === "unmeasured") return "not measured yet";
  return state === "outdated" ? `≈ ${sizeText(size)}` : sizeText(size);
}

const sizeSorts = ["size", "-size"];

function parseSort(text: string): string {
  if (sizeSorts.includes(text)) return text;
  throw invalidValue(text, "is not a sort order", sizeSorts.join(" or "));
}

/** Repositories without a size come last. */
async function* sortedBySize(pages: AsyncIterable<readonly Measured[]>, sort: string) {
  const rows: Measured[] = [];
  for await (const page of pages) rows.push(...page);
  const sign = sort === "size" ? 1 : -1;
  const rank = ({ size }: Measured) => (size === undefined ? Number.MAX_SAFE_INTEGER : sign * size);
  yield rows.sort((a, b) => rank(a) - rank(b));
}

const sizeColumns = {
  SIZE: ({ size }: Measured) => sizeText(size),
  RECLAIMABLE: ({ reclaimable_size }: Measured) => sizeText(reclaimable_size),
};

const list = verb<{ match?: string; sort?: string; wide?: boolean }>({
  name: "list",
  words: { "[PROJECT]": "the project; default: all projects that you can see" },
  description: "List repositories.",
  options: [
    { flags: "--match <TEXT>", means: "filter by names that contain TEXT" },
    {
      flags: "--sort <ORDER>",
      means: "sort by size, or by -size for the largest first",
      parse: parseSort,
    },
    { flags: "--wide", means: "also show each size, and what deleting the repository would free" },
  ],
  quiet: "the names",
  examples: [
    "sampan repository list team-a",
    "sampan repository list --match nginx",
    "sampan repository list --sort -size",
  ],
  async run(call, project?: string) {
    const route = project === undefined ? "/repositories" : "/projects/:project/repositories";
    const { server, options } = call;
    const pages = pagesOf(server, `GET ${route}`, {
      params: { project: project ?? "" },
      query: {
        q: conditions({ name: fuzzy(options.match) }),
        // Pages in the order of size would skip repositories that are measured meanwhile.
        ...(options.sort !== undefined && !options.wide && { sort: "name,size" }),
      },
    });
    const rows = options.wide ? withSizes(server, pages) : pages;
    await printRows<Measured>(call, options.sort ? sortedBySize(rows, options.sort) : rows, {
      plural: "repositories",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        ARTIFACTS: ({ artifact_count }) => artifact_count,
        PULLS: ({ pull_count }) => pull_count,
        UPDATED: ({ update_time }) => wholeSeconds(update_time),
        ...(options.sort ? { SIZE: storedSizeText } : {}),
        ...(options.wide ? sizeColumns : {}),
      },
    });
  },
});

const show = verb({
  name: "show",
  words: repositoryWord,
  description: "Show a repository, with its size and what deleting it would free.",
  examples: ["sampan repository show team-a/app"],
  async run(call, name) {
    const params = parseRepositoryOrArtifact(name, call.server.url);
    const { body } = await call.server.demand(`GET ${repositoryRoute}`, { params });
    const repository = { ...body, ...(await readSize(call.server, params)) };
    printObject(call, {
      title: repository.name ?? name,
      facts: {
        artifacts: repository.artifact_count,
        pulls: repository.pull_count,
        created: wholeSeconds(repository.creation_time),
        updated: wholeSeconds(repository.update_time),
        size: sizeText(repository.size),
        reclaimable: sizeText(repository.reclaimable_size),
        shared: sizeText(repository.shared_size || undefined),
        "also in trash": sizeText(repository.trash_size || undefined),
      },
      json: repository,
    });
  },
});

const remove = verb<DeleteOptions>({
  name: "delete",
  words: repositoryWord,
  description: "Delete a repository and all its artifacts.",
  options: [permanentOption, yesOption],
  examples: ["sampan repository delete team-a/app --yes"],
  async run(call, name) {
    const named = parseRepository(name, call.server.url);
    await rejectIfDeleted(call, name, () =>
      call.server.ask(`GET ${repositoryRoute}`, { params: named }),
    );
    const { body } = await call.server.demand(`GET ${repositoryRoute}`, { params: named });
    const { artifact_count: count = 0 } = body;
    const what = count === 1 ? "1 artifact" : `${count} artifacts`;
    const undo = await prepareUndo(call, named.project);
    const inUse = call.server.ask(`GET ${repositoryRoute}/in-use`, { params: named });
    if (call.options.permanent) {
      const inBin = call.server.ask("GET /projects/:project/trash/in-use", {
        params: { project: named.project },
        query: { repository: named.repository },
      });
      await confirmDeletion(
        call,
        `${name}, its ${what} and its entries in the recycle bin will be deleted.${undo.notice}`,
        { running: await runningLines(inUse, inBin) },
      );
    } else {
      await confirmDeletion(call, `${name} has ${what}, which will be deleted.${undo.notice}`, {
        running: await runningLines(inUse),
        isNeeded: count > 0,
      });
    }
    const deleted = await call.server.demand(`DELETE ${repositoryRoute}`, {
      params: named,
      query: { permanent: call.options.permanent, artifact_count: ifShown(call, count) },
    });
    printDone(call, { text: `deleted ${name} with ${what}`, json: { name, artifacts: count } });
    warnOfHeld(call, deleted.body);
    if (count > 0) undo.print(`${named.project}/${named.repository}`);
  },
});

export const repositoryNoun: Noun = {
  name: "repository",
  description:
    "List, show and delete repositories. A repository contains all versions of an image.",
  verbs: [list, show, remove],
};
