// Counts the tags that a rule's patterns match, so that its author sees what the rule applies to.

import {
  type ApiReply,
  type ApiRequest,
  type Context,
  projectParams,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import {
  type ApiRuleMatches,
  type ApiRuleMatchesQuery,
  ruleMatchesQuerySchema,
  ruleMatchesSchema,
  type Selector,
} from "../../../base/index.ts";
import { countMatches, findRuleProblem } from "../../tags/rule-matches.ts";

const schema = { query: ruleMatchesQuerySchema, reply: ruleMatchesSchema };

export const ruleMatchesRoutes = [
  route({
    operation: "sampanCountRuleMatches",
    method: "GET",
    path: "/api/v2.0/projects/:project/rule-matches",
    // Every role that may write a rule has this permission, and no guest has.
    access: { project: "tag-retention:read" },
    schema: { params: projectParams, ...schema },
    handle: count,
  }),
  route({
    operation: "sampanCountReplicationMatches",
    method: "GET",
    path: "/api/v2.0/replication/rule-matches",
    access: { system: "replication-policy:create" },
    schema,
    handle: count,
  }),
];

async function count(
  context: Context,
  { project, query }: ApiRequest<unknown, ApiRuleMatchesQuery>,
): Promise<ApiReply<ApiRuleMatches>> {
  const rule = {
    repositories: selectorsOf(query.repositories, query.except_repositories),
    tags: selectorsOf(query.tags, query.except_tags),
    looseVersions: query.versions === "loose",
  };
  const name = project?.name ?? null;
  const pause = () => context.env.clock.sleep(1);
  return read(context, async (reader) => {
    const { tags, repositories, isComplete } = await countMatches(reader, name, rule, pause);
    const problem = await findRuleProblem(reader, name, rule);
    const body: ApiRuleMatches = { tags, repositories, complete: isComplete };
    return reply(200, problem === null ? body : { ...body, problem });
  });
}

function selectorsOf(matching = "", except = ""): Selector[] {
  const selectors = [
    { pattern: matching, excludes: false },
    { pattern: except, excludes: true },
  ];
  return selectors.filter(({ pattern }) => pattern !== "");
}
