// `sampan tag`: tags and tag immutability rules.

import type { ApiArtifact, ApiImmutableRule, ApiSelector } from "@sampan/registry/schema";
import { warn } from "../ignored-flags.ts";
import { pagesOf, printList, printRows } from "./client/lists.ts";
import { artifactPath, parseArtifact, parseRepository, repositoryPath } from "./client/names.ts";
import { api, withQuery } from "./client/paths.ts";
import { patternOf } from "./client/patterns.ts";
import { printDone } from "./client/results.ts";
import { countMatches, warnOfProjectPrefix } from "./client/rule-matches.ts";
import { binarySize } from "./client/sizes.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";

const list = verb({
  name: "list",
  words: { "<REPOSITORY>": "PROJECT/REPOSITORY" },
  description: "List the tags in a repository. The newest artifacts come first.",
  quiet: "the tags",
  examples: ["sampan tag list team-a/app", "sampan tag list team-a/app -q | sort -V | tail -1"],
  async run(call, name) {
    const repository = parseRepository(name, call.server.url);
    const path = `${repositoryPath(repository)}/artifacts`;
    const artifacts = pagesOf<ApiArtifact>(
      call.server,
      withQuery(path, { with_tag: true, with_immutable_status: true }),
    );
    await printRows<TagRow>(call, tagPages(artifacts), {
      plural: `tags in ${name}`,
      name: ({ tag }) => tag,
      columns: {
        TAG: ({ tag }) => tag,
        SIZE: ({ size }) => (size === undefined ? undefined : binarySize(size)),
        PUSHED: ({ pushed }) => wholeSeconds(pushed),
        IMMUTABLE: ({ immutable }) => (immutable ? "yes" : "no"),
        DIGEST: ({ digest }) => digest,
      },
    });
  },
});

interface TagRow {
  readonly tag: string;
  readonly digest: string;
  readonly size: number;
  readonly pushed: string;
  readonly immutable: boolean;
}

async function* tagPages(
  artifacts: AsyncIterable<readonly Partial<ApiArtifact>[]>,
): AsyncGenerator<TagRow[]> {
  for await (const page of artifacts) {
    yield page.flatMap(({ digest = "", size = 0, tags }) =>
      (tags ?? []).map(({ name, push_time: pushed, immutable }) => {
        return { tag: name, digest, size, pushed, immutable };
      }),
    );
  }
}

const create = verb({
  name: "create",
  words: {
    "<ARTIFACT>": "PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
    "<TAG>": "the new tag",
  },
  description: "Add a tag to an artifact.",
  examples: ["sampan tag create team-a/app:1.0.3 stable"],
  async run(call, name, tag) {
    const artifact = parseArtifact(name, call.server.url);
    await call.server.demand("POST", `${artifactPath(artifact)}/tags`, { name: tag });
    const tagged = `${artifact.project}/${artifact.repository}:${tag}`;
    printDone(call, {
      text: `tagged ${name} as ${tagged}`,
      json: { artifact: name, tag },
    });
  },
});

const remove = verb({
  name: "delete",
  words: { "<TAG>": "PROJECT/REPOSITORY:TAG" },
  description: "Delete a tag. The artifact remains available by its digest and its other tags.",
  examples: ["sampan tag delete team-a/app:old"],
  async run(call, name) {
    const artifact = parseArtifact(name, call.server.url);
    const { reference } = artifact;
    await call.server.demand(
      "DELETE",
      `${artifactPath(artifact)}/tags/${encodeURIComponent(reference)}`,
    );
    printDone(call, { text: `deleted tag ${name}`, json: { tag: name } });
  },
});

const projectWord = { "<PROJECT>": "the project name" } as const;

const listRules = verb({
  name: "list",
  words: projectWord,
  description: "List the tag immutability rules of a project.",
  quiet: "the rule IDs",
  examples: ["sampan tag immutable list team-a"],
  run: (call, project) =>
    printList<ApiImmutableRule>(call, {
      path: api`/projects/${project}/immutabletagrules`,
      plural: `rules in ${project}`,
      name: ({ id }) => id,
      columns: {
        RULE: ({ id }) => id,
        REPOSITORIES: ({ scope_selectors }) => patternsOf(scope_selectors?.["repository"]),
        TAGS: ({ tag_selectors }) => patternsOf(tag_selectors),
        STATE: ({ disabled, problem }) =>
          (disabled ? "disabled" : "enabled") + (problem === undefined ? "" : `, but ${problem}`),
      },
    }),
});

const addRule = verb<{ repositories?: string; tags?: string }>({
  name: "add",
  words: projectWord,
  description: "Add a tag immutability rule. Matching tags cannot be overwritten or deleted.",
  options: [
    { flags: "--tags <PATTERN>", means: "tags to match; default: all", parse: patternOf },
    {
      flags: "--repositories <PATTERN>",
      means: "repositories to match, without the project; default: all",
      parse: patternOf,
    },
  ],
  notes: `In a pattern, * matches any text without a slash, ** matches any text,
? matches one character, and a,b or {a,b} matches a or b.`,
  examples: ["sampan tag immutable add team-a --tags 'v*'"],
  async run(call, project) {
    const { repositories = "**", tags = "**" } = call.options;
    const rule = {
      action: "immutable",
      template: "immutable_template",
      disabled: false,
      tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: tags }],
      scope_selectors: {
        repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: repositories }],
      },
    };
    const answer = await call.server.ask("POST", api`/projects/${project}/immutabletagrules`, rule);
    if (answer.status === 409 && answer.text.includes("already exists")) {
      warn(call.terminal, `${project} already has this rule`);
    } else if (answer.status >= 300) throw call.server.refused(answer);
    const { line, json } = await countMatches(call, project, { repositories, tags });
    if (json.matches === undefined) warnOfProjectPrefix(call, project, [repositories]);
    const text = `tags ${tags} of repositories ${repositories} in ${project} are immutable${line}`;
    printDone(call, { text, json: { project, repositories, tags, ...json } });
  },
});

const deleteRule = verb({
  name: "delete",
  words: { ...projectWord, "<RULE>": "the rule ID" },
  description: "Delete a tag immutability rule.",
  examples: ["sampan tag immutable delete team-a 3"],
  async run(call, project, rule) {
    await call.server.demand("DELETE", api`/projects/${project}/immutabletagrules/${rule}`);
    printDone(call, { text: `deleted rule ${rule} of ${project}`, json: { project, rule } });
  },
});

export const tagNoun: Noun = {
  name: "tag",
  description: "List, create and delete tags, and manage immutability rules.",
  verbs: [list, create, remove],
  nouns: [
    {
      name: "immutable",
      description: "Manage tag immutability rules.",
      verbs: [listRules, addRule, deleteRule],
    },
  ],
};

function patternsOf(selectors: readonly ApiSelector[] = []): string {
  return selectors
    .map(({ decoration, pattern }) =>
      /exclude/i.test(decoration ?? "") ? `not ${pattern}` : pattern,
    )
    .join(" ");
}
