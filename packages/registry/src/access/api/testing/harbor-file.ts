// Checks responses of the management API against Harbor's Swagger file: the status must be one that
// the file lists for the operation, and the body and headers must match its schemas.

import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { loadYaml } from "@sampan/env/parse/yaml";
import { Ajv, type ValidateFunction } from "ajv";
import { type Schema, schemaOf } from "./swagger-schema.ts";

export interface Exchange {
  readonly method: string;
  /** As it was sent, with the query. */
  readonly url: string;
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

export interface HarborFile {
  /** The operation ids. */
  readonly operations: readonly string[];
  /** Returns the id of the operation that matches the request, or null. */
  operationOf(method: string, url: string): string | null;
  /**
   * Returns a sentence for each mismatch in a response, and none for an operation that Harbor
   * lacks.
   */
  faults(exchange: Exchange): readonly string[];
}

interface Operation {
  readonly operationId: string;
  readonly produces?: readonly string[];
  readonly responses: Readonly<Record<string, Answer>>;
}

interface Answer {
  readonly $ref?: string;
  readonly headers?: Readonly<Record<string, { readonly type: string }>>;
  readonly schema?: Schema;
}

interface Swagger {
  readonly basePath: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly responses: Readonly<Record<string, Answer>>;
  readonly definitions: Readonly<Record<string, Schema>>;
}

/** Harbor's file is not part of this repository. It is read from `../shared`, next to the clone. */
const swaggerUrl = new URL(
  "../../../../../../../shared/data/harbor/swagger-v2.0.yaml",
  import.meta.url,
);
const cacheUrl = new URL("../../../../../../node_modules/.cache/harbor-swagger/", import.meta.url);

/** The reason that tests report when they skip a comparison with the file. */
export const harborFileMissing = "needs ../shared/data/harbor/swagger-v2.0.yaml";

/** Returns null if the file is missing. The caller must then report a skipped test. */
export function readHarborFile(): HarborFile | null {
  if (!existsSync(swaggerUrl)) return null;
  return harborFile(parseCached(readFileSync(swaggerUrl, "utf8")));
}

/** Parsing the YAML takes most of a second in each of dozens of test files, so it is cached as JSON. */
function parseCached(yaml: string): Swagger {
  const cached = new URL(`${hash("sha256", yaml, "hex")}.json`, cacheUrl);
  if (!existsSync(cached)) {
    // Test files run concurrently, and the rename keeps them from reading a partial file.
    const temporary = new URL(`${process.pid}.tmp`, cacheUrl);
    mkdirSync(cacheUrl, { recursive: true });
    writeFileSync(temporary, JSON.stringify(loadYaml(yaml)));
    renameSync(temporary, cached);
  }
  return JSON.parse(readFileSync(cached, "utf8"));
}

/**
 * Statuses that can occur before any handler runs, although the file lists them only for some
 * operations: authentication (401, 403), a bad request (400, 405, 413, 415) and overload (429,
 * 503).
 */
const anyOperation = [400, 401, 403, 405, 413, 415, 429, 503];

/** The file declares a string, but Harbor sends the artifact's content with its own media type. */
const asItIs = ["getAddition", "getVulnerabilitiesAddition"];

/** Harbor's controllers return these statuses, although its file does not list them. */
const alsoAnswered: Readonly<Record<string, readonly number[]>> = {
  getCurrentUserInfo: [412],
  CreateRobot: [409],
  CreateImmuRule: [409],
  CreateWebhookPolicyOfProject: [409],
  UpdateWebhookPolicyOfProject: [409],
  createRetention: [404, 409],
  updateRetention: [409],
  // Unlike Harbor, Sampan runs one execution of a policy at a time.
  triggerRetentionExecution: [409],
  createScanner: [409],
  updateScanner: [409],
  setScannerAsDefault: [404],
  getScannerMetadata: [404],
  createTag: [412],
  deleteTag: [412],
  deleteArtifact: [412],
  CopyArtifact: [412],
  scanArtifact: [409, 412],
  startReplication: [404, 412],
  PingInstances: [403],
  DeleteInstance: [412],
  DeletePolicy: [412],
  // Only Sampan returns these, during a rolling upgrade.
  updateConfigurations: [412],
  updateProject: [412],
};

/** These headers may be absent. */
const headersOptional = ["Link", "Content-Type"];

function harborFile(swagger: Swagger): HarborFile {
  const routes = routesOf(swagger);
  const validatorOf = createValidators(swagger);
  const find = (method: string, url: string) => {
    const path = url.split("?", 1)[0] ?? "";
    const fits = routes.filter((route) => route.method === method && route.pattern.test(path));
    return fits[0] ?? null;
  };
  return {
    operations: routes.map(({ operation }) => operation.operationId),
    operationOf: (method, url) => find(method, url)?.operation.operationId ?? null,
    faults: (exchange) => {
      const route = find(exchange.method, exchange.url);
      if (route === null) return [];
      const { operation } = route;
      const listed = answerOf(swagger, route, exchange.status);
      if (listed === null) return [`${operation.operationId} has no status ${exchange.status}`];
      const faults = [
        ...headerFaults(listed, exchange),
        ...bodyFaults({ operation, listed, exchange, validatorOf }),
      ];
      return faults.map((fault) => `${operation.operationId} ${exchange.status}: ${fault}`);
    },
  };
}

interface SwaggerRoute {
  readonly method: string;
  /** The number of path parameters. */
  readonly parameterCount: number;
  readonly pattern: RegExp;
  readonly operation: Operation;
}

/** Routes with fewer parameters come first, so that `/users/current` is not read as a user id. */
function routesOf({ basePath, paths }: Swagger): SwaggerRoute[] {
  const parameters = (path: string) => path.split("{").length - 1;
  return Object.entries(paths)
    .sort(([a], [b]) => parameters(a) - parameters(b))
    .flatMap(([path, operations]) => {
      const pattern = new RegExp(`^${basePath}${path.replace(/\{[^}]+\}/g, "[^/]+")}$`);
      return Object.entries(operations).map(([method, operation]) => ({
        method: method.toUpperCase(),
        parameterCount: parameters(path),
        pattern,
        operation,
      }));
    });
}

function answerOf(swagger: Swagger, route: SwaggerRoute, status: number): Answer | null {
  const listed = route.operation.responses[status];
  const shared = listed?.$ref?.replace("#/responses/", "");
  if (shared !== undefined) return swagger.responses[shared] ?? null;
  if (listed !== undefined) return listed;
  return mayAnswer(route, status) ? (swagger.responses["400"] ?? null) : null;
}

function mayAnswer({ operation, method, parameterCount }: SwaggerRoute, status: number): boolean {
  // A path parameter may be invalid or name a missing resource, and a list query may be invalid.
  if (status === 400) return parameterCount > 0 || method === "GET";
  if (status === 404 && parameterCount > 0) return true;
  const also = alsoAnswered[operation.operationId] ?? [];
  return anyOperation.includes(status) || also.includes(status);
}

function headerFaults({ headers = {} }: Answer, exchange: Exchange): string[] {
  return Object.entries(headers).flatMap(([name, { type }]) => {
    const value = exchange.headers.get(name);
    if (value === null) return headersOptional.includes(name) ? [] : [`no header ${name}`];
    // With `tune_count`, a large total is -1.
    const fits = type !== "integer" || /^(\d+|-1)$/.test(value);
    return fits ? [] : [`header ${name} is no ${type}: ${value}`];
  });
}

const errors: Schema = { $ref: "#/definitions/Errors" };

interface Body {
  readonly operation: Operation;
  readonly listed: Answer;
  readonly exchange: Exchange;
  validatorOf(schema: Schema): ValidateFunction;
}

/** Harbor sends no body if there is no schedule, although its file describes one. */
const mayBeEmpty = ["getGCSchedule", "getPurgeSchedule", "getScanAllSchedule"];

function bodyFaults({ operation, listed, exchange, validatorOf }: Body): readonly string[] {
  const { text, headers, method, status } = exchange;
  if (method === "HEAD") return [];
  // The file gives no body for some errors. They use the standard error body.
  const schema = listed.schema ?? (status >= 400 ? errors : undefined);
  if (schema === undefined) return text === "" ? [] : ["has a body and must have none"];
  if (schema["type"] === "file") return [];
  if (status < 400 && asItIs.includes(operation.operationId)) return [];
  const [type = "application/json"] = status < 400 ? (operation.produces ?? []) : [];
  if (!headers.get("content-type")?.startsWith(type)) return [`its body is not ${type}`];
  if (status === 200 && text === "" && mayBeEmpty.includes(operation.operationId)) return [];
  const validate = validatorOf(schema);
  if (validate(type === "application/json" ? JSON.parse(text) : text)) return [];
  return (validate.errors ?? []).map(({ instancePath, message, params }) =>
    [`body${instancePath}`, message, JSON.stringify(params)].join(" "),
  );
}

function createValidators({ definitions }: Swagger): (schema: Schema) => ValidateFunction {
  const ajv = new Ajv({ strict: false, allErrors: true, formats });
  const named = Object.entries(definitions).map(([name, schema]) => [name, schemaOf(schema, name)]);
  ajv.addSchema({ $id: "harbor", definitions: Object.fromEntries(named) });
  const validators = new Map<Schema, ValidateFunction>();
  return (schema) => {
    return validators.getOrInsertComputed(schema, () => ajv.compile(schemaOf(schema)));
  };
}

const integer = (min: number, max: number) => ({
  type: "number" as const,
  validate: (value: number) => Number.isInteger(value) && value >= min && value <= max,
});
/** JavaScript clients lose precision outside this range, so the API sends no such number. */
const safe = integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);

/** The format checks reject what a generated Go client would fail to decode. */
export const formats = {
  "date-time": /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/,
  uri: (text: string) => text === "" || URL.canParse(text),
  int: safe,
  int64: safe,
  uint64: integer(0, Number.MAX_SAFE_INTEGER),
  int32: integer(-(2 ** 31), 2 ** 31 - 1),
  int8: integer(-128, 127),
  float: { type: "number" as const, validate: () => true },
  float64: { type: "number" as const, validate: () => true },
};
