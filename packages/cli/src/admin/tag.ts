// `sampan tag`: tags and tag immutability rules.

import { formatBytes } from "@sampan/env/parse";
import { artifactRoute } from "@sampan/registry/api";
import { type ApiArtifact, type ApiSelector, ruleMatchesQuery } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { warn } from "../output.ts";
import { artifactPages, listedWord } from "./client/artifacts.ts";
import { printList, printRows } from "./client/lists.ts";
import { parseArtifact } from "./client/names.ts";
import { markNotes, patternOf } from "./client/patterns.ts";
import { printDone, yesOption } from "./client/results.ts";
import { countMatches, warnOfProjectPrefix } from "./client/rule-matches.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, type VerbOption, verb } from "./client/verb.ts";
import { confirmDeletion, runningLines } from "./in-use.ts";
import type { RuleOptions } from "./retention/options.ts";
import { noteMinimums } from "./retention/policy.ts";
import { history, rollback } from "./tag-history.ts";
import { prepareUndo } from "./trash/notices.ts";

const list = verb({
  name: "list",
  words: listedWord,
  description: "List the tags in a repository. The newest artifacts come first.",
  quiet: "the tags",
  examples: ["sampan tag list team-a/app", "sampan tag list team-a/app -q | sort -V | tail -1"],
  async run(call, name) {
    const artifacts = artifactPages(call.server, name, {
      with_tag: true,
      with_immutable_status: true,
    });
    await printRows(call, tagPages(artifacts), {
      plural: `tags in ${name}`,
      name: ({ tag }) => tag,
      columns: {
        TAG: ({ tag }) => tag,
        SIZE: ({ size }) => (size === undefined ? undefined : formatBytes(size)),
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
  async run(call, name, given) {
    const artifact = parseArtifact(name, call.server.url);
    // `docker tag` takes the new tag with its repository.
    const target =
      given.includes("/") && given.includes(":")
        ? parseArtifact(given, call.server.url)
        : { ...artifact, reference: given };
    if (target.project !== artifact.project || target.repository !== artifact.repository) {
      throw new CommandFailure(`${given} is in another repository; use sampan artifact copy`, 2);
    }
    const tag = target.reference;
    await call.server.demand(`POST ${artifactRoute}/tags`, {
      params: artifact,
      body: { name: tag },
    });
    const tagged = `${artifact.project}/${artifact.repository}:${tag}`;
    printDone(call, {
      text: `tagged ${name} as ${tagged}`,
      json: { artifact: name, tag },
    });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: { "<TAG>": "PROJECT/REPOSITORY:TAG" },
  description: "Delete a tag. The artifact remains available by its digest and its other tags.",
  options: [yesOption],
  notes: "Asks for confirmation before it deletes the last tag of a running image.",
  examples: ["sampan tag delete team-a/app:old"],
  async run(call, name) {
    const artifact = parseArtifact(name, call.server.url);
    const { project, repository, reference } = artifact;
    const undo = await prepareUndo(call, project);
    const running = await runningLines(
      call.server.ask(`GET ${artifactRoute}/in-use`, { params: artifact }),
    );
    if (running.length > 0) {
      const { body } = await call.server.demand(`GET ${artifactRoute}`, { params: artifact });
      if ((body.tags?.length ?? 0) <= 1)
        await confirmDeletion(call, `Its last tag, ${reference}, will be deleted.`, { running });
    }
    await call.server.demand(`DELETE ${artifactRoute}/tags/:tag`, {
      params: { ...artifact, tag: reference },
    });
    printDone(call, { text: `deleted tag ${name}`, json: { tag: name } });
    undo.print(`${project}/${repository}:${reference}`);
  },
});

const projectWord = { "<PROJECT>": "the project name" } as const;

const listRules = verb({
  name: "list",
  words: projectWord,
  description: "List the tag immutability rules of a project.",
  quiet: "the rule IDs",
  examples: ["sampan tag immutable list team-a"],
  async run(call, project) {
    await printList(call, "GET /projects/:project/immutabletagrules", {
      params: { project },
      plural: `rules in ${project}`,
      name: ({ id }) => id,
      columns: {
        RULE: ({ id }) => id,
        REPOSITORIES: ({ scope_selectors }) => patternsOf(scope_selectors?.["repository"]),
        TAGS: ({ tag_selectors }) => patternsOf(tag_selectors),
        STATE: ({ disabled, problem }) =>
          (disabled ? "disabled" : "enabled") + (problem === undefined ? "" : `, but ${problem}`),
      },
    });
    await noteMinimums(call, project, "immutable_rules");
  },
});

export const immutableRuleOptions: readonly VerbOption[] = [
  { flags: "--tag <PATTERN>", means: "tags to match; default: all", parse: patternOf },
  {
    flags: "--repository <PATTERN>",
    means: "repositories to match, without the project; default: all",
    parse: patternOf,
  },
  { flags: "--exclude-tag <PATTERN>", means: "all tags except these", parse: patternOf },
  {
    flags: "--exclude-repository <PATTERN>",
    means: "all repositories except these",
    parse: patternOf,
  },
];

export function immutableRuleOf(options: RuleOptions) {
  const { repository, excludeRepository, tag, excludeTag } = options;
  const tags = selectionOf("tag", tag, excludeTag);
  const repositories = selectionOf("repository", repository, excludeRepository);
  const rule = {
    action: "immutable",
    template: "immutable_template",
    disabled: false,
    tag_selectors: [
      {
        kind: "doublestar",
        decoration: tags.excludes ? "excludes" : "matches",
        pattern: tags.pattern,
      },
    ],
    scope_selectors: {
      repository: [
        {
          kind: "doublestar",
          decoration: repositories.excludes ? "repoExcludes" : "repoMatches",
          pattern: repositories.pattern,
        },
      ],
    },
  };
  return { rule, tags, repositories };
}

const addRule = verb<RuleOptions>({
  name: "add",
  words: projectWord,
  description: "Add a tag immutability rule. Matching tags cannot be overwritten or deleted.",
  options: immutableRuleOptions,
  notes: `In a pattern, * matches any text without a slash, ** matches any text,
? matches one character, and a,b or {a,b} matches a or b.
${markNotes}`,
  examples: ["sampan tag immutable add team-a --tag 'v*'"],
  async run(call, project) {
    const { rule, tags, repositories } = immutableRuleOf(call.options);
    const answer = await call.server.ask("POST /projects/:project/immutabletagrules", {
      params: { project },
      body: rule,
    });
    if (answer.status === 409) {
      warn(call.terminal, `${project} already has this rule`);
    } else if (answer.status >= 300) throw call.server.refused(answer);
    const query = ruleMatchesQuery({ repositories: [repositories], tags: [tags] });
    const { line, json } = await countMatches(call, project, query);
    if (json.matches === undefined) warnOfProjectPrefix(call, project, [repositories.pattern]);
    const text = `tags ${tags.text} of repositories ${repositories.text} in ${project} are immutable${line}`;
    printDone(call, { text, json: { project, ...query, ...json } });
  },
});

/** A rule has one pattern of each kind, which either matches or excludes. */
function selectionOf(kind: "tag" | "repository", matching?: string, except?: string) {
  if (except === undefined)
    return { pattern: matching ?? "**", excludes: false, text: matching ?? "**" };
  if (matching === undefined)
    return { pattern: except, excludes: true, text: `other than ${except}` };
  throw new CommandFailure(`an immutability rule has either --${kind} or --exclude-${kind}`, 2);
}

const deleteRule = verb({
  name: "delete",
  words: { ...projectWord, "<RULE>": "the rule ID" },
  description: "Delete a tag immutability rule.",
  examples: ["sampan tag immutable delete team-a 3"],
  async run(call, project, rule) {
    await call.server.demand("DELETE /projects/:project/immutabletagrules/:rule", {
      params: { project, rule },
    });
    printDone(call, { text: `deleted rule ${rule} of ${project}`, json: { project, rule } });
  },
});

export const tagNoun: Noun = {
  name: "tag",
  description: "List, create, delete and roll back tags, and manage immutability rules.",
  verbs: [list, create, remove, history, rollback],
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
