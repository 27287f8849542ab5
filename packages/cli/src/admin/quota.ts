// `sampan quota`: the storage quotas of projects.

import type { ApiQuota } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printList } from "./client/lists.ts";
import { projectId } from "./client/project-id.ts";
import { printDone, printObject } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { limitSize, parseLimit, unlimited } from "./client/sizes.ts";
import { type Noun, verb } from "./client/verb.ts";

const projectWord = { "<PROJECT>": "the project name" } as const;

const list = verb({
  name: "list",
  description: "List storage quotas and usage. The largest projects come first.",
  quiet: "the project names",
  examples: ["sampan quota list", "sampan quota list | head"],
  run: (call) =>
    printList(call, "GET /quotas", {
      query: { reference: "project", sort: "-used.storage" },
      plural: "quotas",
      name: projectOf,
      columns: {
        PROJECT: projectOf,
        USED: ({ used }) => limitSize(used?.storage),
        LIMIT: ({ hard }) => limitSize(hard?.storage),
        FULL: shareOf,
      },
    }),
});

const show = verb({
  name: "show",
  words: projectWord,
  description: "Show the storage quota and usage of a project.",
  examples: ["sampan quota show team-a"],
  async run(call, project) {
    const quota = await readQuota(call.server, project);
    printObject(call, {
      title: project,
      facts: {
        used: limitSize(quota.used?.storage),
        limit: limitSize(quota.hard?.storage),
        full: shareOf(quota),
      },
      json: quota,
    });
  },
});

const set = verb({
  name: "set",
  words: { ...projectWord, "<SIZE>": "a size such as 500MiB or 10GiB, or unlimited" },
  description: "Set the storage quota of a project. Existing content is not deleted.",
  examples: ["sampan quota set team-a 50GiB", "sampan quota set team-a unlimited"],
  async run(call, project, size) {
    const storage = parseLimit(size);
    const quota = await readQuota(call.server, project);
    await call.server.demand("PUT /quotas/:id", {
      params: { id: quota.id ?? 0 },
      body: { hard: { storage } },
    });
    const limit = storage === unlimited ? "unlimited" : limitSize(storage);
    const text = `set the quota of ${project} to ${limit}; ${limitSize(quota.used?.storage)} used`;
    printDone(call, { text, json: { project, storage } });
  },
});

export const quotaNoun: Noun = {
  name: "quota",
  description: "Show and set project storage quotas.",
  verbs: [list, show, set],
};

async function readQuota(server: ServerClient, project: string): Promise<Partial<ApiQuota>> {
  const id = await projectId(server, project);
  const { body } = await server.demand("GET /quotas", {
    query: { reference: "project", reference_id: String(id) },
  });
  const [quota] = body;
  if (quota !== undefined) return quota;
  throw new CommandFailure(`${server.url} has no quota for project ${project}`);
}

function projectOf({ ref }: Partial<ApiQuota>): string | undefined {
  return ref?.name;
}

function shareOf({ used, hard }: Partial<ApiQuota>): string | undefined {
  const bytes = used?.storage;
  const limit = hard?.storage;
  if (bytes === undefined || limit === undefined || limit <= 0) return undefined;
  return `${Math.floor((bytes / limit) * 100)} %`;
}
