// The routes of /api/v2.0/projects/{project}/immutabletagrules.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  type Context,
  commitFailed,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiImmutableRule,
  type ApiSelector,
  arrayOf,
  type CommitFailure,
  type ImmutableRule,
  immutableRuleSchema,
  pathParams,
  type Selector,
  storesNothing,
} from "../../base/index.ts";
import { findRuleProblem, hasSameSelectors } from "../tags/rule-matches.ts";
import { immutableRulesMax, selectorsOf } from "./immutability.core.ts";
import type { ImmutableRuleFailure } from "./immutable-tags.store.ts";
import {
  changeImmutableRule,
  createImmutableRule,
  deleteImmutableRule,
  listImmutableRules,
} from "./immutable-tags.store.ts";

const all = "/api/v2.0/projects/:project/immutabletagrules";
const one = `${all}/:rule`;

const ruleParams = pathParams({ ...projectParams.properties, rule: { type: "integer" } });

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

const audit: Audit = { resource: "immutable-tag", state: viaRoute("ListImmuRules") };

export const immutableRoutes = [
  route({
    operation: "ListImmuRules",
    method: "GET",
    path: all,
    access: { project: "immutable-tag:list" },
    schema: { params: projectParams, query: listQuery, reply: arrayOf(immutableRuleSchema) },
    async handle(context, request) {
      const { name } = projectIn(request);
      return read(context, async (reader) => {
        const rules = await listImmutableRules(reader, name);
        const body: ApiImmutableRule[] = [];
        for (const rule of pageOf(rules, request.query)) {
          const problem = await findRuleProblem(reader, name, selectorsOf(rule));
          body.push({ ...apiRule(rule), ...(problem === null ? {} : { problem }) });
        }
        return pagedReply(request.url, request.query, { total: rules.length, body });
      });
    },
  }),
  route({
    operation: "CreateImmuRule",
    method: "POST",
    path: all,
    access: { project: "immutable-tag:create" },
    audit,
    schema: { params: projectParams, body: immutableRuleSchema },
    async handle(context, request) {
      const rule = await checkedRule(context, request, null);
      if (!rule.ok) return failed("bad-request", rule.error);
      const what = { ...byOf(context, request), rule: rule.value };
      const made = await createImmutableRule(context.store, what);
      if (!made.ok) return ruleFailed(made.error);
      const [path] = request.url.split("?", 1);
      return { status: 201, headers: { Location: `${path}/${made.value}` }, body: null };
    },
  }),
  route({
    operation: "UpdateImmuRule",
    method: "PUT",
    path: one,
    access: { project: "immutable-tag:update" },
    audit,
    schema: { params: ruleParams, body: immutableRuleSchema },
    async handle(context, request) {
      const id = request.params.rule;
      if (request.body.id !== id)
        return failed("bad-request", "the rule ID in the body does not match the ID in the path");
      const rule = await checkedRule(context, request, id);
      if (!rule.ok) return failed("bad-request", rule.error);
      const what = { ...byOf(context, request), rule: { ...rule.value, id } };
      const changed = await changeImmutableRule(context.store, what);
      return changed.ok ? reply(200, null) : ruleFailed(changed.error);
    },
  }),
  route({
    operation: "DeleteImmuRule",
    method: "DELETE",
    path: one,
    access: { project: "immutable-tag:delete" },
    audit,
    schema: { params: ruleParams },
    async handle(context, request) {
      const what = { ...byOf(context, request), id: request.params.rule };
      const removed = await deleteImmutableRule(context.store, what);
      return removed.ok ? reply(200, null) : ruleFailed(removed.error);
    },
  }),
];

/** Harbor has one action and one template, and its clients expect both fields. */
export function apiRule({ id, disabled, repositories, tags }: ImmutableRule): ApiImmutableRule {
  const selector = ({ pattern, excludes }: Selector, decorations: Decorations): ApiSelector => ({
    kind: "doublestar",
    decoration: excludes ? decorations.excludes : decorations.matches,
    pattern,
  });
  return {
    id,
    priority: 0,
    disabled,
    action: "immutable",
    template: "immutable_template",
    tag_selectors: [selector(tags, tagDecorations)],
    scope_selectors: { repository: [selector(repositories, repositoryDecorations)] },
  };
}

interface Decorations {
  readonly matches: string;
  readonly excludes: string;
}

const tagDecorations: Decorations = { matches: "matches", excludes: "excludes" };
const repositoryDecorations: Decorations = { matches: "repoMatches", excludes: "repoExcludes" };

function byOf(context: Context, request: ApiRequest) {
  const project = projectIn(request).name;
  return { project, actor: actorOf(request.identity), nowMs: context.env.clock.now() };
}

/** `id` is that of the rule to replace. A stored rule with a wrong pattern can still be disabled. */
async function checkedRule(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiImmutableRule>,
  id: number | null,
): Promise<Result<Omit<ImmutableRule, "id">, string>> {
  const rule = ruleOf(request.body);
  if (!rule.ok) return rule;
  const { name } = projectIn(request);
  const selectors = selectorsOf(rule.value);
  return read(context, async (reader) => {
    const before = (await listImmutableRules(reader, name)).find((each) => each.id === id);
    const isSame = before !== undefined && hasSameSelectors(selectorsOf(before), selectors);
    if (isSame && rule.value.disabled) return rule;
    const problem =
      storesNothing(projectIn(request)) ?? (await findRuleProblem(reader, name, selectors));
    return problem === null ? rule : err(problem);
  });
}

export function ruleOf(body: ApiImmutableRule): Result<Omit<ImmutableRule, "id">, string> {
  const tags = selectorOf(body.tag_selectors, tagDecorations);
  if (!tags.ok) return err(`tag_selectors: ${tags.error}`);
  const repositories = selectorOf(body.scope_selectors?.["repository"], repositoryDecorations);
  if (!repositories.ok) return err(`scope_selectors.repository: ${repositories.error}`);
  const disabled = body.disabled ?? false;
  return ok({ disabled, repositories: repositories.value, tags: tags.value });
}

// Harbor accepts several selectors but uses only the first. Rejecting them avoids that surprise.
function selectorOf(
  selectors: readonly ApiSelector[] | undefined,
  decorations: Decorations,
): Result<Selector, string> {
  const [selector, ...others] = selectors ?? [];
  if (selector === undefined || others.length > 0) return err("exactly one selector is required");
  if ((selector.kind || "doublestar") !== "doublestar")
    return err("the selector kind must be doublestar");
  const decoration = selector.decoration || decorations.matches;
  if (decoration !== decorations.matches && decoration !== decorations.excludes) {
    return err(`the selector decoration must be ${decorations.matches} or ${decorations.excludes}`);
  }
  if (!selector.pattern) return err("the pattern is missing; use ** to match everything");
  return ok({ pattern: selector.pattern, excludes: decoration === decorations.excludes });
}

function ruleFailed(failure: ImmutableRuleFailure | CommitFailure): ApiReply {
  switch (failure.code) {
    case "project-unknown":
      return failed("not-found", "the project was deleted");
    case "rule-unknown":
      return failed("not-found", "immutable rule not found in this project");
    case "rule-exists":
      return failed("conflict", "immutable rule already exists");
    case "rules-too-many":
      return failed(
        "bad-request",
        `a project can have at most ${immutableRulesMax} immutable rules`,
      );
    case "contended":
    case "undetermined":
      return commitFailed(failure);
  }
}
