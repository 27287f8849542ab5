// The operator endpoints of PD's HTTP API (PD's server/api/operator.go).

import type { Region, RegionId } from "../../core/index.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { Reply, RouteTable } from "../http/route-table.ts";
import type { Regions } from "../regions.ts";
import type { MergeScheduler } from "../schedule/merge-scheduler.ts";
import type { Scheduler } from "../schedule/scheduler.ts";
import { type EndedOperator, goalProblem, type OperatorRequest } from "./operators.ts";
import { operatorParsers } from "./parse-operator.ts";

export interface OperatorsApiDeps {
  readonly facts: ClusterFacts;
  readonly regions: Regions;
  readonly scheduler: Pick<Scheduler, "operators" | "scatters" | "steps" | "storeStates">;
  readonly merges: Pick<MergeScheduler, "isReserved" | "pairs" | "request">;
  readonly isStandalone: () => boolean;
}

interface Listed {
  readonly name: string;
  readonly brief: string;
  /** Kinds, separated by commas. */
  readonly kind: string;
  readonly region: RegionId;
}

const created: Reply = [200, "The operator is created."];
const notFound: Reply = [404, "operator not found"];

export const operatorRoutes: RouteTable<OperatorsApiDeps> = {
  "GET operators": (deps, { repeated }) => {
    const kinds = repeated("kind");
    const isWanted = ({ kind }: Listed) => kind.split(",").some((each) => kinds.includes(each));
    return [
      200,
      list(deps)
        .filter((each) => kinds.length === 0 || isWanted(each))
        .map(describe),
    ];
  },
  "GET operators/records": ({ scheduler }, { query }) => {
    const from = Number(query.get("from")?.toString() ?? 0);
    if (!Number.isSafeInteger(from)) return [400, '"from" must be a Unix time in seconds'];
    const ended = scheduler.operators.ended.filter(({ endedAtMs }) => endedAtMs >= from * 1_000);
    return [200, ended.map(describeEnded)];
  },
  "GET operators/{}": (deps, { parameters: [id] }) => {
    const found = list(deps).find(({ region }) => `${region}` === id);
    if (found !== undefined) return [200, `status: RUNNING, operator: ${describe(found)}`];
    const last = deps.scheduler.operators.ended.findLast(({ region }) => `${region.id}` === id);
    return last === undefined ? notFound : [200, describeEnded(last)];
  },
  "POST operators": (deps, { body }) => add(deps, Object(body)),
  "DELETE operators": ({ scheduler: { operators } }) => {
    for (const { region } of operators.all) operators.cancel(region.id);
    return [200, "All pending operators are canceled."];
  },
  "DELETE operators/{}": (deps, { parameters: [id] }) => {
    if (deps.scheduler.operators.cancel(Number(id)))
      return [200, "The pending operator is canceled."];
    if (list(deps).every(({ region }) => `${region}` !== id)) return notFound;
    return [
      409,
      "this step has been sent and cannot be canceled; pause its scheduler to stop others",
    ];
  },
};

function add(deps: OperatorsApiDeps, body: Readonly<Record<string, unknown>>): Reply {
  const { merges, scheduler } = deps;
  const name = `${body["name"]}`;
  const parse = Object.hasOwn(operatorParsers, name) ? operatorParsers[name] : undefined;
  if (name === "merge-region") return addMerge(deps, body);
  if (parse === undefined && name !== "scatter-region") {
    const names = [...Object.keys(operatorParsers), "merge-region", "scatter-region"];
    return [400, `the body must be JSON whose "name" is one of ${names.join(", ")}`];
  }
  const region = regionOf(deps, body["region_id"]);
  if (region === null) return [404, '"region_id" must be the ID of a region'];
  if (parse === undefined) {
    const isAdded = scheduler.scatters.add(`${body["group"] ?? ""}`, region.id);
    return isAdded ? created : [409, "too many regions are being scattered"];
  }
  const goal = parse(body, region);
  if (!goal.ok) return [400, goal.error];
  if (merges.isReserved(region.id)) return [409, `region ${region.id} is being merged`];
  if ("keys" in goal.value) {
    const badKey = deps.facts.admitSplit(goal.value.keys);
    if (badKey !== null) return [400, badKey];
    const isEmpty = deps.regions.statsOf(region).keys < 2 && goal.value.keys.length === 0;
    if (isEmpty) return [409, `region ${region.id} is not known to have enough keys to split`];
  } else {
    if (deps.isStandalone()) return [409, "a standalone store has no replicas to move"];
    const problem = goalProblem(region, goal.value, scheduler.storeStates());
    if (problem !== null) return [409, problem];
  }
  const refusal = scheduler.operators.add({ name, kind: "admin", region, goal: goal.value });
  return refusal === null ? created : [409, refusal];
}

function addMerge(deps: OperatorsApiDeps, body: Readonly<Record<string, unknown>>): Reply {
  const source = regionOf(deps, body["source_region_id"]);
  const target = regionOf(deps, body["target_region_id"]);
  if (source === null || target === null) {
    return [404, '"source_region_id" and "target_region_id" must be the IDs of regions'];
  }
  const refusal = deps.merges.request(source, target);
  return refusal === null ? created : [409, `cannot merge the regions: ${refusal}`];
}

function regionOf({ regions }: OperatorsApiDeps, id: unknown): Region | null {
  return typeof id === "number" && regions.isBootstrapped ? regions.byId(id) : null;
}

function list({ merges, scheduler }: OperatorsApiDeps): readonly Listed[] {
  const steps = scheduler.steps().filter(({ one }) => !scheduler.operators.has(one.region.id));
  return [
    ...scheduler.operators.all.map(listed),
    ...merges.pairs.map(({ source, target }) => {
      return {
        name: "merge-region",
        brief: `into region ${target}`,
        kind: "merge",
        region: source,
      };
    }),
    ...steps.map(({ one, plan }) => {
      const kind = plan.type === "hand-over" ? "leader" : "region";
      return { name: "schedule", brief: stepNames[plan.type], kind, region: one.region.id };
    }),
  ];
}

const stepNames = {
  add: "add learner",
  promote: "promote learner",
  demote: "demote voter",
  remove: "remove peer",
  "enter-joint": "enter joint state",
  "leave-joint": "leave joint state",
  "hand-over": "transfer leader",
  split: "split region",
} as const;

function listed({ goal, kind, name, region: { id: region } }: OperatorRequest): Listed {
  if ("keys" in goal) return { name, brief: "split region", kind: `${kind},split`, region };
  const leader = goal.leader === null ? "" : `, leader on store ${goal.leader}`;
  const learners = goal.learners.length === 0 ? "" : `, learners on [${goal.learners.join(" ")}]`;
  const brief = `voters on stores [${goal.voters.join(" ")}]${learners}${leader}`;
  return { name, brief, kind: `${kind},${name.endsWith("leader") ? "leader" : "region"}`, region };
}

/** As in PD, an operator is listed as one line of text. */
function describe({ brief, kind, name, region }: Listed): string {
  return `${name} {${brief}} (kind:${kind}, region:${region})`;
}

function describeEnded(operator: EndedOperator): string {
  const { endedAtMs, reason, status } = operator;
  const end = `finishAt:${new Date(endedAtMs).toISOString()}${reason === null ? "" : `, reason:${reason}`}`;
  return `status: ${status}, operator: ${describe(listed(operator))} (${end})`;
}
