// `sampan label`: creates labels and attaches them to artifacts.

import { artifactRoute } from "@sampan/registry/api";
import type { ApiLabel } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { findIn, printList } from "./client/lists.ts";
import { parseArtifact } from "./client/names.ts";
import { projectId } from "./client/project-id.ts";
import { confirm, printDone, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { type Noun, verb } from "./client/verb.ts";

const labelWord = { "<LABEL>": "the label name" } as const;
const projectOption = {
  flags: "--project <NAME>",
  means: "use this project's labels instead of the global ones",
};
interface ScopeOptions {
  readonly project?: string;
}
interface LabelFields {
  readonly color?: string;
  readonly description?: string;
}
const fieldOptions = [
  { flags: "--color <#RRGGBB>", means: "display color" },
  { flags: "--description <TEXT>", means: "description of the label" },
];

const create = verb<ScopeOptions & LabelFields>({
  name: "create",
  words: labelWord,
  description: "Create a label.",
  options: [projectOption, ...fieldOptions],
  examples: [
    "sampan label create approved --color '#00ab9a'",
    "sampan label create legacy --project team-a",
  ],
  async run(call, name) {
    const { color = "", description = "" } = call.options;
    const scope = await scopeOf(call.server, call.options.project);
    await call.server.demand("POST /labels", { body: { name, color, description, ...scope } });
    printDone(call, { text: `created label ${name}`, json: { name }, name });
  },
});

const list = verb<ScopeOptions>({
  name: "list",
  description: "List labels.",
  options: [projectOption],
  quiet: "the names",
  examples: ["sampan label list", "sampan label list --project team-a"],
  async run(call) {
    await printList(call, "GET /labels", {
      query: await scopeOf(call.server, call.options.project),
      plural: "labels",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        COLOR: ({ color }) => color,
        DESCRIPTION: ({ description }) => description,
      },
    });
  },
});

const update = verb<ScopeOptions & LabelFields & { name?: string }>({
  name: "update",
  words: labelWord,
  description: "Update a label. The change applies to all artifacts that have it.",
  options: [projectOption, { flags: "--name <NAME>", means: "new name" }, ...fieldOptions],
  examples: ["sampan label update approved --description 'passed the review'"],
  async run(call, given) {
    const { server, options } = call;
    if ((options.name ?? options.color ?? options.description) === undefined) {
      throw new CommandFailure("nothing to update: pass --name, --color or --description", 2);
    }
    const label = await findLabel(server, given, options.project);
    const { name = given, color = label.color, description = label.description } = options;
    await server.demand("PUT /labels/:label", {
      basedOn: label,
      params: { label: label.id ?? 0 },
      body: { ...label, name, color, description },
    });
    printDone(call, { text: `updated label ${name}`, json: { name, color, description } });
  },
});

const remove = verb<ScopeOptions & { yes?: boolean }>({
  name: "delete",
  words: labelWord,
  description: "Delete a label. It is removed from all artifacts.",
  options: [projectOption, yesOption],
  examples: ["sampan label delete legacy --project team-a --yes"],
  async run(call, name) {
    const { id = 0 } = await findLabel(call.server, name, call.options.project);
    await confirm(call, `The label ${name} will be removed from all artifacts.`);
    await call.server.demand("DELETE /labels/:label", { params: { label: id } });
    printDone(call, { text: `deleted label ${name}`, json: { name } });
  },
});

const artifactWords = {
  "<ARTIFACT>": "PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
  ...labelWord,
} as const;

const add = verb({
  name: "add",
  words: artifactWords,
  description:
    "Add a label to an artifact. A project label takes precedence over a global label with " +
    "the same name.",
  examples: ["sampan label add team-a/app:1.0 approved"],
  async run(call, artifact, name) {
    const parsed = parseArtifact(artifact, call.server.url);
    const { id } = await findNearestLabel(call.server, name, parsed.project);
    await call.server.demand(`POST ${artifactRoute}/labels`, { params: parsed, body: { id } });
    printDone(call, {
      text: `added label ${name} to ${artifact}`,
      json: { artifact, label: name },
    });
  },
});

const take = verb({
  name: "remove",
  words: artifactWords,
  description: "Remove a label from an artifact.",
  examples: ["sampan label remove team-a/app:1.0 approved"],
  async run(call, artifact, name) {
    const parsed = parseArtifact(artifact, call.server.url);
    const { id = 0 } = await findNearestLabel(call.server, name, parsed.project);
    await call.server.demand(`DELETE ${artifactRoute}/labels/:label`, {
      params: { ...parsed, label: id },
    });
    printDone(call, {
      text: `removed label ${name} from ${artifact}`,
      json: { artifact, label: name },
    });
  },
});

export const labelNoun: Noun = {
  name: "label",
  description: "Create labels and add them to artifacts.",
  verbs: [create, list, update, remove, add, take],
};

async function scopeOf(server: ServerClient, project: string | undefined) {
  if (project === undefined) return { scope: "g" } as const;
  return { scope: "p", project_id: await projectId(server, project) } as const;
}

async function findLabel(
  server: ServerClient,
  name: string,
  project: string | undefined,
): Promise<Partial<ApiLabel>> {
  const label = await lookUp(server, name, project);
  if (label !== null) return label;
  const list = project === undefined ? "" : ` --project ${project}`;
  throw new CommandFailure(`label ${name} not found; see sampan label list${list}`);
}

async function findNearestLabel(server: ServerClient, name: string, project: string) {
  return (await lookUp(server, name, project)) ?? (await findLabel(server, name, undefined));
}

/** The server matches substrings, so the exact name is picked from its results. */
async function lookUp(server: ServerClient, name: string, project: string | undefined) {
  const query = { name, ...(await scopeOf(server, project)) };
  return findIn(server, "GET /labels", { query }, (label) => label.name === name);
}
