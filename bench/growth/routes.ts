// Makes a call of every GET and HEAD route. A new route joins by itself if its parameters are named like
// those of others, or identify an item of the list above it. Otherwise it is reported as not called.

import { operations, requestFor, routes } from "@sampan/registry/api/testing";
import { callApi } from "../registry/requests.ts";
import { type Call, NotCalled } from "./call.ts";
import type { Installation } from "./installation.ts";
import { cve, itemsOfList, member } from "./seed-settings.ts";
import { basic } from "./site.ts";

type Route = (typeof routes)[number];

const apiBase = "/api/v2.0";

/** Each query is a call. The default is the query of the permission matrix's sample request. */
const queries: Readonly<Record<string, readonly string[]>> = {
  sampanGetToken: ["scope=repository:main/app:pull"],
  headProject: ["project_name=main"],
  listProjects: ["", "name=main", "sort=-creation_time"],
  listUsers: ["", "q=username=~user-0"],
  searchUsers: ["username=user"],
  searchUserGroups: ["groupname=group"],
  listProjectMembers: ["", "entityname=user-0"],
  ListRobot: ["", "q=Level=project,ProjectID=2"],
  ListLabels: ["scope=g", "scope=p&project_id=2"],
  listRepositories: ["", "q=name=~app", "sort=-update_time"],
  listAllRepositories: ["", "q=name=~multi", "sort=-pull_count"],
  listArtifacts: ["", "q=tags=~large", "sort=-pull_time"],
  listArtifactsOfProject: [
    "",
    "q=artifact_type=application/vnd.oci.image.config.v1%2Bjson&latest_in_repository=true",
  ],
  listQuotas: ["", "sort=-used.storage"],
  search: ["q=multi"],
  sampanSearchArtifacts: ["q=large"],
  sampanListAffectedImages: [`cve_id=${cve}`],
  sampanSearchPackages: ["name=base"],
  ListVulnerabilities: ["", `q=cve_id=${cve}`],
  sampanListImportedContent: ["repository=main/app&type=tag"],
  sampanGetTrashInUse: ["all=true"],
  sampanListTrash: ["", "repository=old&tag=1"],
  listAuditLogExts: ["", "q=operation=delete"],
  getLogExts: ["", "q=operation=delete"],
  sampanGetHealthReport: ["", "refresh=true"],
  sampanAnswerChallenge: [`nonce=${"0".repeat(32)}`],
};

/** These routes filter by what the caller may see, so a member takes another path than the administrator. */
const filtering = new Set([
  "/projects",
  "/repositories",
  "/search",
  "/search/artifacts",
  "/statistics",
  "/auditlog-exts",
  "/security/affected",
  "/security/packages",
  "/running/images",
]);

const unsuitable: Readonly<Record<string, string>> = {
  sampanStreamAuditLog: "the stream never ends",
  sampanStreamProjectLog: "the stream never ends",
  sampanGetBackupItems: "`backup create` measures it",
  sampanGetBackupBlob: "`backup create` measures it",
};

/** Parameters that no list provides, by name or by the end of their path. */
const values: Readonly<Record<string, string>> = {
  ":project": "main",
  ":repository": "app",
  ":reference": "v1",
  ":tag": "latest",
  ":key": "public",
  ":queue": "all",
  ":part": "registry",
  ":addition": "build_history",
  "*": "charts/chart-1.0.0.tgz",
  "pools/:pool": "all",
  "preheat/instances/:instance": "first",
  "preheat/policies/:policy": "first",
  "users/:user": "1",
};

/** Lists that are not at the path above their items. */
const lists: Readonly<Record<string, string>> = {
  "/labels": "/labels?scope=g",
  "/export/cve/execution": "/export/cve/executions",
  "/export/cve/download": "/export/cve/executions",
  "/projects/main/trash/entries": "/projects/main/trash",
  "/restores": "/restores?project=main",
  "/system/webhook/policies": "/system/webhook/policies?q=name=first",
  "/replication/policies": "/replication/policies?name=first",
  "/projects/main/webhook/policies": "/projects/main/webhook/policies?q=name=first",
};

export function listRouteCalls(): Call[] {
  const reading = routes.filter(({ method }) => method === "GET" || method === "HEAD");
  const distribution = operations.filter((name) => /^(GET|HEAD) /.test(name));
  return [...reading.flatMap(managementCalls), ...distribution.map(distributionCall)];
}

function managementCalls(route: Route): Call[] {
  const shown = route.path.replace(apiBase, "");
  const call = (query: string, label = query, user = "admin"): Call => ({
    name: `${route.method} ${shown}${label && `?${label}`}${user === member ? ", as a member" : ""}`,
    async prepare(on) {
      const reason = unsuitable[route.operation];
      if (reason !== undefined) throw new NotCalled(reason);
      const page = "page_size" in fieldsOf(route) ? `&page_size=${itemsOfList - 1}` : "";
      const path = `${await fillPath(on, route.path)}?${query}${page}`;
      return () => send(on, route.method, path, user);
    },
  });
  const given = queries[route.operation] ?? [sampleQuery(route)];
  const [first = ""] = given;
  const flags = Object.keys(fieldsOf(route)).filter((name) => /^with_|running$/.test(name));
  const details = flags.filter((name) => name.startsWith("with_"));
  const withFlags = (names: readonly string[]) =>
    [first, ...names.map((name) => `${name}=true`)].filter(Boolean).join("&");
  return [
    ...given.map((query) => call(query)),
    ...(details.length === 0 ? [] : [call(withFlags(details), "with_*=true")]),
    ...flags.filter((name) => !details.includes(name)).map((name) => call(withFlags([name]))),
    ...(filtering.has(shown) ? [call(first, first, member)] : []),
  ];
}

function fieldsOf({ schema }: Route): Readonly<Record<string, { readonly default?: unknown }>> {
  return (schema.query as { properties?: Record<string, object> } | undefined)?.properties ?? {};
}

/** Leaves out the fields that have a default, such as the size of a page. */
function sampleQuery(route: Route): string {
  const ids = { projectId: 2, retention: 1, label: 1, systemLabel: 1, robot: 1, systemRobot: 1 };
  const sample = requestFor(route.operation, { project: "main", ...ids });
  const fields = fieldsOf(route);
  const query = [...new URLSearchParams(sample?.path.split("?")[1])];
  return new URLSearchParams(
    query.filter(([name]) => fields[name]?.default === undefined),
  ).toString();
}

async function fillPath(on: Installation, pattern: string): Promise<string> {
  const known = { ...values, "images/:digest": on.digest, "retentions/:policy": "1" };
  const parts = pattern.split("/");
  const filled: string[] = [];
  for (const [at, part] of parts.entries()) {
    const path = `/${parts.slice(0, at + 1).join("/")}`;
    const value = Object.entries(known).find(([end]) => path.endsWith(`/${end}`))?.[1];
    filled.push(value ?? (part.startsWith(":") ? await firstId(on, filled.join("/")) : part));
  }
  return filled.join("/");
}

export async function firstId(on: Installation, parent: string): Promise<string> {
  const path = parent.replace(apiBase, "");
  const list = await callApi(on.client, "GET", (lists[path] ?? path).slice(1)).catch(() => null);
  const [item] = list?.items ?? (Array.isArray(list) ? list : []);
  const id = item?.id ?? item?.uuid ?? item?.job_id ?? item?.project_id;
  if (id === undefined) throw new NotCalled(`${path} lists nothing to ask for`);
  return String(id);
}

function distributionCall(name: string): Call {
  const [method = "", pattern = ""] = name.split(" ");
  return {
    name,
    async prepare(on) {
      let path = pattern
        .replace("{name}", "main/app")
        .replace("{reference}", "v1")
        .replace("{digest}", pattern.includes("referrers") ? on.digest : on.layer);
      if (pattern.includes("/deltas/")) path += `?base=${on.baseLayer}&wait=20000`;
      if (pattern.includes("/uploads/")) {
        const opened = await on.client.send("POST", path.replace("{id}", ""));
        path = opened.headers.location ?? "";
      }
      return () => send(on, method, path, "admin");
    },
  };
}

const errorStatuses = Array.from({ length: 200 }, (_, at) => 400 + at);

async function send(on: Installation, method: string, path: string, user: string): Promise<number> {
  const sent = { headers: { Authorization: basic(user) }, accepts: errorStatuses };
  const { status, body } = await on.client.send(method, path, sent);
  if (status < 400) return body.length;
  const message = /"message":"(.*?)"[,}]/.exec(body.toString())?.[1] ?? "";
  throw new NotCalled(`${status} ${message}`);
}
