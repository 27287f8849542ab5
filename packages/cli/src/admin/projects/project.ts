// `sampan project`: creates, lists, shows, updates and deletes projects.

import { repositoryRoute } from "@sampan/registry/api";
import {
  type ApiProject,
  type ApiProjectRequest,
  type ApiProjectSummary,
  projectSetting,
  projectSettingRows,
  visibilityMetadata,
  visibilityOf,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { programName } from "../../program-name.ts";
import { pagesOf, printList } from "../client/lists.ts";
import { conditions, fuzzy } from "../client/paths.ts";
import { printDone, printObject, yesOption } from "../client/results.ts";
import type { ServerClient } from "../client/server-client.ts";
import { limitSize, parseLimit } from "../client/sizes.ts";
import { wholeSeconds } from "../client/times.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";
import { confirmDeletion, ifShown, runningLines } from "../in-use.ts";
import { findRegistry } from "../registry.ts";
import {
  confirmPeriod,
  type DeleteOptions,
  periodIn,
  permanentOption,
  rejectIfDeleted,
  undoWithin,
  warnOfHeld,
} from "../trash/notices.ts";
import { followVerb, unfollowVerb } from "./following.ts";
import { overrideNoun } from "./overrides.ts";
import { policyVerb } from "./policy.ts";
import {
  describeRouting,
  type RoutingOptions,
  releaseVerb,
  routingOf,
  routingOptions,
} from "./routing.ts";
import { factsOf, metadataOf, optionsOf, type SettingOptions } from "./setting-options.ts";
import {
  allowsAnonymousPulls,
  checkInternal,
  chosenVisibility,
  type VisibilityOptions,
  visibilityJson,
} from "./visibility.ts";

const projectWord = { "<PROJECT>": "the project name" } as const;

const generalRows = projectSettingRows.filter(({ group }) => group === "general");
/** The period of the recycle bin has lines of its own, which show the value in force. */
const plainRows = generalRows.filter(({ key }) => key !== "trash_retention");
const proxyRows = projectSettingRows.filter(({ group }) => group === "proxy");

type Settings = SettingOptions &
  VisibilityOptions &
  RoutingOptions & { readonly trashRetention?: string };

const create = verb<{ quota?: number; proxy?: string } & Settings>({
  name: "create",
  words: { "<NAME>": "the project name, as in NAME/app:1.0" },
  description: "Create a project. Only members can pull from it, unless it is public or internal.",
  options: [
    { flags: "--public", means: "allow anonymous pulls" },
    { flags: "--internal", means: "allow every user and robot to pull" },
    { flags: "--quota <SIZE>", means: "storage quota, such as 10GiB", parse: parseLimit },
    ...optionsOf(generalRows),
    { flags: "--proxy <REGISTRY>", means: "cache this registry endpoint" },
    ...optionsOf(proxyRows),
    ...routingOptions,
  ],
  quiet: "the name",
  examples: [
    "sampan project create team-a --quota 50GiB",
    "sampan project create base --public --password-stdin < password.txt",
    "sampan project create hub --proxy docker-hub --public",
    "sampan project create all --virtual team-a,hub",
  ],
  async run(call, name) {
    const { server, options } = call;
    const visibility = chosenVisibility(options) ?? "private";
    const settings = metadataOf(proxyRows, options);
    if (options.proxy === undefined && Object.keys(settings).length > 0) {
      throw new CommandFailure("the --proxy-* options need --proxy REGISTRY", 2);
    }
    const routing = routingOf(options);
    if (options.proxy === undefined && routing?.mirror)
      throw new CommandFailure("--mirror needs --proxy REGISTRY", 2);
    const upstream = options.proxy === undefined ? null : await findRegistry(server, options.proxy);
    const project: ApiProjectRequest = {
      project_name: name,
      ...routing,
      metadata: { ...visibilityMetadata(visibility), ...settings, ...generalMetadata(options) },
      ...(upstream?.id === undefined ? {} : { registry_id: upstream.id }),
      ...(options.quota === undefined ? {} : { storage_limit: options.quota }),
    };
    await server.demand("POST /projects", { body: project });
    if (visibility === "internal") await checkInternal(server, name);
    const source = routing?.virtual_members ? "its members" : options.proxy;
    const action = source === undefined ? "push to" : `pull images of ${source} as`;
    const usage = `${action} ${new URL(server.url).host}/${name}/IMAGE:TAG`;
    const quota = options.quota === undefined ? "" : `storage quota: ${limitSize(options.quota)}\n`;
    const routed = routing === null ? "" : `\n${await describeRouting(server, name, routing)}`;
    const text = `created ${visibility} project ${name}\n${quota}${usage}${routed}`;
    printDone(call, { text, json: { name, ...visibilityJson(visibility) }, name });
  },
});

const list = verb<{ match?: string }>({
  name: "list",
  description: "List projects. Anonymous users see only public projects.",
  options: [{ flags: "--match <TEXT>", means: "filter by names that contain TEXT" }],
  quiet: "the names",
  examples: [
    "sampan project list",
    "sampan project list --json | jq -r '.[] | select(.repo_count == 0).name'",
  ],
  run: (call) =>
    printList(call, "GET /projects", {
      query: { q: conditions({ name: fuzzy(call.options.match) }) },
      plural: "projects",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        ACCESS: ({ metadata }) => visibilityOf(metadata),
        REPOSITORIES: ({ repo_count }) => repo_count,
        CREATED: ({ creation_time }) => wholeSeconds(creation_time),
      },
    }),
});

const show = verb({
  name: "show",
  words: projectWord,
  description: "Show a project.",
  examples: ["sampan project show team-a"],
  async run(call, name) {
    const { period, ...project } = await readProject(call.server, name);
    const { body: summary } = await call.server.demand("GET /projects/:project/summary", {
      params: { project: name },
    });
    const { used, hard } = summary.quota ?? {};
    printObject(call, {
      title: name,
      facts: {
        access: visibilityOf(project.metadata),
        owner: project.owner_name,
        created: wholeSeconds(project.creation_time),
        repositories: summary.repo_count ?? project.repo_count,
        storage: used && `${limitSize(used.storage)}, limit: ${limitSize(hard?.storage)}`,
        members: membersOf(summary),
        trash: period,
        ...factsOf(plainRows, project.metadata),
        "mirror of": project.mirror_host,
        serves: project.virtual_members && (project.virtual_members.join(", ") || "no project"),
        ...proxyFacts(project, summary),
        charts: await helmCommand(call.server, project),
      },
      json: { ...project, summary },
    });
  },
});

const update = verb<{ yes?: boolean } & Settings>({
  name: "update",
  words: projectWord,
  description:
    "Make a project public, internal or private, or change its recycle bin, lazy pulls, proxy cache, " +
    "mirror or virtual members.",
  options: [
    { flags: "--public", means: "allow anonymous pulls" },
    { flags: "--internal", means: "allow every user and robot to pull" },
    { flags: "--private", means: "allow only members to pull" },
    ...optionsOf(generalRows),
    ...optionsOf(proxyRows),
    ...routingOptions,
    { flags: "--no-mirror", means: "answer only for names with the project's prefix" },
    yesOption,
  ],
  notes: `A shorter period also applies to what is in the recycle bin; off empties it.
To change the storage quota, use: sampan quota set`,
  examples: [
    "sampan project update team-a --public",
    "sampan project update team-a --trash-retention 30d",
    "sampan project update team-a --lazy-pull estargz",
    "sampan project update hub --proxy-filter 'library/**'",
    "sampan project update hub --mirror",
  ],
  async run(call, name) {
    const { server, options } = call;
    const settings = { ...metadataOf(proxyRows, options), ...generalMetadata(options) };
    const hasSettings = Object.keys(metadataOf(proxyRows, options)).length > 0;
    const routing = routingOf(options);
    const visibility = chosenVisibility(options);
    if (visibility === undefined && Object.keys({ ...settings, ...routing }).length === 0)
      throw new CommandFailure("nothing to update: pass --public, --internal or --private", 2);
    // The server ignores these settings for other projects.
    if (hasSettings && !(await readProject(server, name)).registry_id) {
      throw new CommandFailure(`${name} is not a proxy cache project, so nothing was changed`);
    }
    if (options.trashRetention) await confirmPeriod(call, options.trashRetention, name);
    const metadata = { ...(visibility && visibilityMetadata(visibility)), ...settings };
    await server.demand("PUT /projects/:project", {
      params: { project: name },
      body: { metadata, ...routing },
    });
    if (visibility === "internal") await checkInternal(server, name);
    const lines = [
      ...(visibility === undefined ? [] : [`${name} is now ${visibility}`]),
      ...(plainRows.some(({ key }) => key in settings) ? [`updated the settings of ${name}`] : []),
      ...(hasSettings ? [`updated the proxy cache settings of ${name}`] : []),
      ...(routing === null ? [] : [await describeRouting(server, name, routing)]),
    ];
    if (settings["lazy_pull"] === "estargz") {
      // Harbor ignores a setting that it does not know.
      const answer = await server.ask("GET /projects/:project", { params: { project: name } });
      if (answer.ok && projectSetting(answer.body?.metadata, "lazy_pull") === "off") {
        throw new CommandFailure(`${server.url} does not convert images`);
      }
      const command = `${programName(call.terminal)} artifact convert ${name}`;
      lines.push(
        `pushed images now get a copy under TAG-esgz; convert existing ones with: ${command}`,
      );
    }
    if (options.trashRetention !== undefined) {
      const answer = await server.ask("GET /projects/:project", { params: { project: name } });
      const period = answer.status === 403 ? options.trashRetention : periodIn(answer);
      if (period === undefined) throw new CommandFailure(`${server.url} has no recycle bin`);
      lines.push(`the period of the recycle bin of ${name} is now ${period}`);
    }
    printDone(call, {
      text: lines.join("\n"),
      json: { name, ...(visibility && visibilityJson(visibility)), ...settings, ...routing },
    });
  },
});

const remove = verb<DeleteOptions>({
  name: "delete",
  words: projectWord,
  description:
    "Delete a project and its repositories. Asks for confirmation unless the project is empty.",
  options: [permanentOption, yesOption],
  examples: ["sampan project delete team-a", "sampan project delete team-a --yes"],
  async run(call, name) {
    const { server } = call;
    await rejectIfDeleted(call, name, () =>
      server.ask("GET /projects/:project", { params: { project: name } }),
    );
    const answer = await server.demand("GET /projects/:project", { params: { project: name } });
    const { repo_count: count = 0 } = answer.body;
    const period = periodIn(answer);
    const undo = undoWithin(call, answer, { needsAdministrator: true });
    const what = count === 1 ? "1 repository" : `${count} repositories`;
    const params = { project: name };
    const { permanent = false } = call.options;
    const ask = (bin: "" | "/trash") =>
      server.ask(`GET /projects/:project${bin}/in-use`, { params });
    // Harbor reports no period, and has neither route.
    const asked = period === undefined ? [] : [ask(""), ...(permanent ? [ask("/trash")] : [])];
    const loss = permanent
      ? `${name}, its ${what} and its recycle bin will be deleted.`
      : `${name} has ${what}, whose images will be deleted.`;
    await confirmDeletion(call, loss + undo.notice, {
      running: await runningLines(...asked),
      isNeeded: permanent || count > 0,
    });
    if (count > 0) await refuseImmutable(server, name);
    // The servers that report a period also delete the contents themselves.
    const recursive = count > 0 && period !== undefined;
    if (count > 0 && !recursive) await deleteRepositories(call, name);
    const { body } = await server.demand("DELETE /projects/:project", {
      params: { project: name },
      query: {
        recursive: recursive || undefined,
        permanent: call.options.permanent,
        repo_count: period === undefined ? undefined : ifShown(call, count),
      },
    });
    printDone(call, { text: `deleted project ${name}`, json: { name, repositories: count } });
    warnOfHeld(call, body);
    undo.print(name);
  },
});

/**
 * Throws if the project has an immutable tag. The message names the rules, and on Harbor the
 * deletion would otherwise fail halfway.
 */
async function refuseImmutable(server: ServerClient, project: string): Promise<void> {
  const answer = await server.ask("GET /projects/:project/immutabletagrules", {
    params: { project },
    query: { page_size: 100 },
  });
  // A robot may have permission to delete but not to read the rules.
  const rules = answer.ok ? (answer.body ?? []) : null;
  const ids = rules?.filter(({ disabled }) => disabled !== true).map(({ id }) => id);
  if (ids?.length === 0) return;
  const options = { with_tag: true, with_immutable_status: true, with_accessory: false };
  const pages = pagesOf(server, "GET /projects/:project/artifacts", {
    params: { project },
    query: options,
  });
  for await (const page of pages) {
    for (const { repository_name: repository, tags } of page) {
      const tag = tags?.find(({ immutable }) => immutable);
      if (tag === undefined) continue;
      const by = ids === undefined ? "" : ` by rule ${ids.join(" or ")}`;
      throw new CommandFailure(
        `the tag ${repository}:${tag.name} is immutable${by}, so nothing was deleted; ` +
          `rules are deleted with: sampan tag immutable delete ${project} ${ids?.[0] ?? "RULE"}`,
      );
    }
  }
}

/** Harbor's API deletes only empty projects. */
async function deleteRepositories(call: Call<DeleteOptions>, project: string): Promise<void> {
  const { server } = call;
  const names: string[] = [];
  // Collect all names first, because deleting shifts the pages.
  const pages = pagesOf(server, "GET /projects/:project/repositories", {
    params: { project },
  });
  for await (const page of pages) {
    names.push(...page.map(({ name = "" }) => name.slice(project.length + 1)));
  }
  for (const name of names) {
    const answer = await server.ask(`DELETE ${repositoryRoute}`, {
      params: { project, repository: name },
      query: { permanent: call.options.permanent },
    });
    // A 404 means that another client deleted the repository first.
    if (answer.ok) warnOfHeld(call, answer.body);
    else if (answer.status !== 404) throw server.refused(answer);
  }
}

export const projectNoun: Noun = {
  name: "project",
  description:
    "Create and manage projects. A project groups repositories and controls who can pull " +
    "and push.",
  verbs: [create, list, show, update, policyVerb, followVerb, unfollowVerb, remove, releaseVerb],
  nouns: [overrideNoun],
};

async function readProject(server: ServerClient, name: string) {
  const answer = await server.demand("GET /projects/:project", { params: { project: name } });
  return { ...answer.body, period: periodIn(answer) };
}

function generalMetadata(options: Settings): Record<string, string> {
  if (options.trashRetention?.trim() === "")
    throw new CommandFailure("--trash-retention is empty", 2);
  return metadataOf(generalRows, options);
}

function proxyFacts({ metadata }: Partial<ApiProject>, { registry }: ApiProjectSummary) {
  if (!registry) return {};
  const facts = factsOf(proxyRows, metadata);
  return {
    upstream: `${registry.name} (${registry.url}, ${registry.status})`,
    ...(Object.keys(facts).length === 0 ? { proxy: "default settings" } : facts),
  };
}

async function helmCommand(server: ServerClient, project: Partial<ApiProject>): Promise<string> {
  const { url, user } = server;
  const name = /^[\w.@+-]+$/.test(user ?? "") ? user : "USER";
  const login =
    user === null || (await allowsAnonymousPulls(server, project)) ? "" : ` --username ${name}`;
  return `helm repo add ${project.name} ${url}/chartrepo/${project.name}${login}`;
}

function membersOf(summary: ApiProjectSummary): string {
  const counts = [
    [summary.project_admin_count, "admin"],
    [summary.maintainer_count, "maintainer"],
    [summary.developer_count, "developer"],
    [summary.guest_count, "guest"],
    [summary.limited_guest_count, "limited guest"],
    [summary.custom_role_count, "custom role holder"],
  ] as const;
  return counts
    .filter(([count = 0]) => count > 0)
    .map(([count, role]) => `${count} ${role}${count === 1 ? "" : "s"}`)
    .join(", ");
}
