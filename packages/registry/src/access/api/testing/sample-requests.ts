// Builds a request for each row of the permission matrix that passes authorization if the caller
// has the permission. It changes as little as possible: its body is the smallest that the route's
// schema accepts, and it mostly targets missing resources, because authorization comes before a
// 404.

import { routes as distributionRoutes } from "../../../content/distribution/routes.ts";
import { adminPassword } from "../../auth/testing/auth-world.ts";
import type { Route } from "../route.ts";
import { routes } from "./routes.ts";

export interface SampleRequest {
  readonly method: string;
  readonly path: string;
  readonly body: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The resources that the test created. `project` is a name, and the others are ids. */
export interface Targets {
  readonly project: string;
  readonly projectId: number;
  readonly retention: number;
  readonly label: number;
  readonly systemLabel: number;
  readonly robot: number;
  readonly systemRobot: number;
}

interface Sample {
  readonly params?: Readonly<Record<string, string | number>>;
  readonly query?: string;
  readonly body?: object;
}

/** Any caller that may create robots has this permission, and so can grant it. */
const createRobots = [{ resource: "robot", action: "create" }];
const inProject = (project: string) => [
  { kind: "project", namespace: project, access: createRobots },
];
const inSystem = [{ kind: "system", namespace: "/", access: createRobots }];

const login = { principal: "admin", password: adminPassword };

/** Overrides for operations whose smallest request would not reach the authorization check. */
const samples: Readonly<Record<string, (targets: Targets) => Sample>> = {
  sampanGetHistory: () => ({ params: { part: "registry" } }),
  sampanPostToken: () => ({ body: { grant_type: "other" } }),
  setCliSecret: () => ({ body: { secret: "Chosen-123" } }),
  sampanImportUser: () => ({ body: { origin: "other", username: "admin" } }),
  sampanRepairRecord: () => ({ body: { key: "U3g" } }),
  sampanLogin: () => ({ body: login }),
  sampanCreateAuthenticatorKey: () => ({ body: login }),
  sampanEnableSecondFactor: () => ({ body: { ...login, secret: "A".repeat(32), code: "wrong" } }),
  sampanLoginForAccessToken: () => ({ body: { ...login, token: { name: "laptop" } } }),
  sampanReplaceRecoveryCodes: () => ({ body: login }),
  sampanDisableSecondFactor: () => ({ body: login }),
  sampanOidcOnboard: () => ({ body: { username: "ann" } }),
  sampanSetProjectWithdrawnTrust: () => ({ body: { formats: [] } }),
  sampanSetSystemWithdrawnTrust: () => ({ body: { formats: [] } }),
  sampanMoveOidcAccounts: () => ({ body: { from: "https://old.example.com" } }),
  sampanAddOverride: () => ({ query: "name=overridden" }),
  sampanRemoveOverride: () => ({ query: "name=unknown" }),
  sampanReserveHost: () => ({ query: "name=former.example" }),
  sampanReserveName: () => ({ query: "kind=deleted&name=former/app" }),
  sampanReleaseName: () => ({ query: "name=unknown" }),
  sampanRollbackTag: () => ({ body: { expected_digest: "" } }),
  pingOIDC: () => ({ body: {} }),
  sampanReserveImportedIds: () => ({
    body: { source: "other", kind: "label", highest: 0, objects: [], dry_run: true },
  }),
  sampanDeleteImportedContent: () => ({ body: { repository: "library/none" } }),
  sampanUpdateImportLedger: () => ({ body: { entries: [] } }),
  sampanRotateKey: () => ({ params: { kind: "master" }, body: {} }),
  sampanPreheatImage: () => ({ body: { repository: "library/app", tag: "v1" } }),
  sampanCreateJoinToken: () => ({ body: { hours: 1 } }),
  sampanMuteFinding: () => ({ body: { check: "check-failed", seconds: 60, reason: "a test" } }),
  sampanUnmuteFinding: () => ({ query: "check=check-failed" }),
  sampanGetBackupBlob: () => ({ query: "location=none&bytes=0" }),
  sampanReadBackupBlobs: () => ({ body: { blobs: [] } }),
  ListWebhookJobs: () => ({ query: "policy_id=1" }),
  headProject: () => ({ query: "project_name=none" }),
  sampanSearchArtifacts: () => ({ query: "q=v" }),
  createProject: () => ({ body: { project_name: "library" } }),
  ListRobot: ({ projectId }) => ({ query: `q=Level=project,ProjectID=${projectId}` }),
  CreateRobot: ({ project }) => ({
    body: { name: "made", level: "project", permissions: inProject(project) },
  }),
  GetRobotByID: ({ robot }) => ({ params: { robot } }),
  UpdateRobot: ({ robot, project }) => ({
    params: { robot },
    body: { name: "other", level: "project", permissions: inProject(project) },
  }),
  RefreshSec: ({ robot }) => ({ params: { robot }, body: { secret: "weak" } }),
  DeleteRobot: ({ robot }) => ({ params: { robot } }),
  "CreateRobot/system": () => ({
    body: { name: "made", level: "system", permissions: inSystem },
  }),
  "GetRobotByID/system": ({ systemRobot }) => ({ params: { robot: systemRobot } }),
  "UpdateRobot/system": ({ systemRobot }) => ({
    params: { robot: systemRobot },
    body: { name: "other", level: "system", permissions: inSystem },
  }),
  "RefreshSec/system": ({ systemRobot }) => ({
    params: { robot: systemRobot },
    body: { secret: "weak" },
  }),
  "DeleteRobot/system": ({ systemRobot }) => ({ params: { robot: systemRobot } }),
  createRetention: ({ projectId }) => ({ body: { scope: { ref: projectId } } }),
  sampanListWorkloadRules: ({ robot }) => ({ params: { robot } }),
  "sampanListWorkloadRules/system": ({ systemRobot }) => ({ params: { robot: systemRobot } }),
  sampanSaveWorkloadRule: ({ robot }) => ({ params: { robot } }),
  "sampanSaveWorkloadRule/system": ({ systemRobot }) => ({ params: { robot: systemRobot } }),
  sampanDeleteWorkloadRule: ({ robot }) => ({ params: { robot } }),
  "sampanDeleteWorkloadRule/system": ({ systemRobot }) => ({ params: { robot: systemRobot } }),
  sampanPlanRestore: ({ project }) => ({ body: { project } }),
  sampanStartRestore: ({ project }) => ({ body: { project, retention_execution: 999_999 } }),
  "sampanStartRestore/system": () => ({ body: { replication_execution: 999_999 } }),
  sampanListRestores: ({ project }) => ({ query: `project=${project}` }),
  exportScanData: ({ projectId }) => ({ body: { projects: [projectId] } }),
  ListLabels: ({ projectId }) => ({ query: `scope=p&project_id=${projectId}` }),
  CreateLabel: ({ projectId }) => ({ body: { name: "made", scope: "p", project_id: projectId } }),
  GetLabelByID: ({ label }) => ({ params: { label } }),
  UpdateLabel: ({ label }) => ({ params: { label }, body: { name: "changed" } }),
  DeleteLabel: ({ label }) => ({ params: { label } }),
  "ListLabels/system": () => ({ query: "scope=g" }),
  "CreateLabel/system": () => ({ body: { name: "made", scope: "g" } }),
  "GetLabelByID/system": ({ systemLabel }) => ({ params: { label: systemLabel } }),
  "UpdateLabel/system": ({ systemLabel }) => ({
    params: { label: systemLabel },
    body: { name: "changed" },
  }),
  "DeleteLabel/system": ({ systemLabel }) => ({ params: { label: systemLabel } }),
};

export function requestFor(row: string, targets: Targets): SampleRequest | null {
  if (row.includes(" ")) return distributionRequest(row, targets);
  const [operation = ""] = row.split("/");
  const route = routes.find((found) => found.operation === operation);
  return route === undefined ? null : managementRequest(route, samples[row]?.(targets), targets);
}

/** The row names of all operations, without variants. */
export const operations: readonly string[] = [
  ...routes.map(({ operation }) => operation),
  ...distributionRoutes.map(({ method, path }) => `${method} ${path}`),
];

const noDigest = `sha256:${"0".repeat(64)}`;

function distributionRequest(row: string, { project }: Targets): SampleRequest | null {
  const [method = "", path = ""] = row.split(" ");
  if (!operations.includes(row)) return null;
  const filled = path
    .replace("{name}", `${project}/app`)
    .replace("{digest}", noDigest)
    .replace(/\{\w+\}/, "none");
  return { method, path: filled, body: method === "PUT" || method === "PATCH" ? "{}" : null };
}

function managementRequest(
  { method, path, schema }: Route,
  sample: Sample | undefined,
  { project, retention }: Targets,
): SampleRequest {
  const params: Readonly<Record<string, string | number>> = {
    project,
    // Existing resources are only read.
    repository: method === "GET" ? "app" : "none",
    reference: method === "GET" ? "v1" : "none",
    tag: "none",
    key: "severity",
    queue: "all",
    ...(path.includes("/retentions/") ? { policy: retention } : {}),
    ...sample?.params,
  };
  const filled = path
    .replace("*", "charts/app-1.0.0.tgz")
    .replace(/:(\w+)/g, (_, name) => String(params[name] ?? 999_999));
  const query = sample?.query ?? queryOf(schema.query);
  const body = sample?.body ?? (schema.body === undefined ? undefined : smallest(schema.body));
  return {
    method,
    path: query === "" ? filled : `${filled}?${query}`,
    body: body === undefined ? null : JSON.stringify(body),
  };
}

function queryOf(schema: object | undefined): string {
  const query = schema === undefined ? {} : (smallest(schema) as Record<string, unknown>);
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) parameters.set(name, String(value));
  return parameters.toString();
}

interface Schema {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly minimum?: number;
  readonly minItems?: number;
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

function smallest(schema: Schema): unknown {
  if (schema.anyOf?.[0] !== undefined) return smallest(schema.anyOf[0]);
  if (schema.enum !== undefined) return schema.enum[0];
  const [type] = typeof schema.type === "string" ? [schema.type] : (schema.type ?? ["object"]);
  switch (type) {
    case "string":
      return "x";
    case "boolean":
      return false;
    case "integer":
    case "number":
      return schema.minimum ?? 1;
    case "array":
      return Array.from({ length: schema.minItems ?? 0 }, () => smallest(schema.items ?? {}));
    default: {
      const names = schema.required ?? [];
      return Object.fromEntries(
        names.map((name) => [name, smallest(schema.properties?.[name] ?? {})]),
      );
    }
  }
}
