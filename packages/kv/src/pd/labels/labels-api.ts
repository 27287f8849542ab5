// The region label endpoints of PD's HTTP API (PD's server/api/region_label.go).

import type { Reply, RouteTable } from "../http/route-table.ts";
import { type LabelRule, parseLabelRule } from "./label-rule.ts";
import type { RegionLabels } from "./region-labels.ts";

export interface LabelsApiDeps {
  readonly labels: RegionLabels;
}

export const labelRoutes: RouteTable<LabelsApiDeps> = {
  "GET config/region-label/rules": ({ labels }) => [200, labels.all()],
  "GET config/region-label/rules/ids": ({ labels }, { body }) => {
    const ids = body === null ? [] : body;
    if (!isIdList(ids)) return [400, "the body must be a JSON list of rule IDs"];
    return [200, [...new Set(ids)].flatMap((id) => labels.byId(id) ?? [])];
  },
  "GET config/region-label/rule/{}": ({ labels }, { parameters: [id = ""] }) => {
    const rule = labels.byId(id);
    return rule === null ? [404, `label rule ${id} not found`] : [200, rule];
  },
  "POST config/region-label/rule": ({ labels }, { body }) => patch(labels, [body], []),
  "DELETE config/region-label/rule/{}": ({ labels }, { parameters: [id = ""] }) =>
    labels.byId(id) === null ? [404, `label rule ${id} not found`] : patch(labels, [], [id]),
  "PATCH config/region-label/rules": ({ labels }, { body }) => {
    const isObject = typeof body === "object" && body !== null && !Array.isArray(body);
    const sets: unknown = Object(body).sets ?? [];
    const deletes: unknown = Object(body).deletes ?? [];
    if (isObject && Array.isArray(sets) && isIdList(deletes)) return patch(labels, sets, deletes);
    return [400, 'the body must be JSON such as {"sets":[],"deletes":["id"]}'];
  },
};

function isIdList(json: unknown): json is readonly string[] {
  return Array.isArray(json) && json.every((id) => typeof id === "string");
}

async function patch(
  labels: RegionLabels,
  sets: readonly unknown[],
  deletes: readonly string[],
): Promise<Reply> {
  const rules: LabelRule[] = [];
  for (const json of sets) {
    const rule = parseLabelRule(json);
    if (!rule.ok) return [400, rule.error];
    rules.push(rule.value);
  }
  const outcome = await labels.patch(rules, deletes);
  return outcome.ok ? [200, "Update region label rules successfully."] : [400, outcome.error];
}
