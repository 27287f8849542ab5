// Reads the operations of the OpenAPI document, and builds their requests.

import { quoted } from "../browse/commands.ts";

export interface Schema {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly minimum?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
}

export interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly required: boolean;
  readonly schema: Schema;
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Described {
  readonly operationId: string;
  readonly description: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>;
}

export interface Operation {
  readonly id: string;
  readonly title: string;
  readonly method: string;
  readonly path: string;
  readonly access: string;
  readonly parameters: readonly Parameter[];
  readonly body: Schema | undefined;
  readonly reply: Schema | undefined;
}

export interface Call {
  readonly method: string;
  readonly url: string;
  readonly body: string | undefined;
}

export function operationsOf({ paths }: OpenApi): Operation[] {
  const schemaOf = (part: Content | undefined) => part?.content?.["application/json"]?.schema;
  return Object.entries(paths)
    .sort(([a], [b]) => a.localeCompare(b, "en"))
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, each]) => ({
        id: each.operationId,
        title: titleOf(each.operationId),
        method: method.toUpperCase(),
        path,
        access: each.description.replaceAll("`", ""),
        // The dialog sends no headers.
        parameters: each.parameters?.filter((parameter) => parameter.in !== "header") ?? [],
        body: schemaOf(each.requestBody),
        reply: schemaOf(each.responses["2XX"]),
      })),
    );
}

/** Turns `getSystemCVEAllowlist` into "Get system CVE allowlist". */
function titleOf(id: string): string {
  const words =
    id
      .replace(/^sampan/, "")
      .replace("P2p", "P2P")
      .match(/[A-Z][A-Z\d]+(?![a-z])|[A-Za-z][a-z\d]*/g) ?? [];
  const text = words.map((word) => (/[a-z]/.test(word) ? word.toLowerCase() : word)).join(" ");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function matches({ id, title, method, path }: Operation, search: string): boolean {
  const text = `${id} ${title} ${method} ${path}`.toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}

/** A browser resolves `..` in a path, which would send the request to another operation. */
export function problemOf(parameter: Parameter, value: string): "required" | "dots" | null {
  if (parameter.required && value.trim() === "") return "required";
  return parameter.in === "path" && /^\.\.?$/.test(value.trim()) ? "dots" : null;
}

/** `values` are in the order of the parameters. A path's unusable value becomes its name in capitals. */
export function urlOf(
  { path, parameters }: Pick<Operation, "path" | "parameters">,
  values: readonly string[],
): string {
  const query = new URLSearchParams();
  let url = path;
  for (const [at, parameter] of parameters.entries()) {
    const { name } = parameter;
    const value = values[at]?.trim() ?? "";
    if (parameter.in === "path") {
      // As in Harbor, the slashes in a repository's name are escaped twice.
      const segment = name === "repository" ? value.replace(/\/|%252F/gi, "%2F") : value;
      url = url.replace(
        `{${name}}`,
        problemOf(parameter, value) ? name.toUpperCase() : encodeURIComponent(segment),
      );
    } else if (value !== "") query.set(name, value);
  }
  return query.size === 0 ? url : `${url}?${query}`;
}

/** curl prompts for the password, so that it stays out of the shell's history. */
export function curlOf(
  { method, url, body }: Call,
  origin: string,
  user: string | undefined,
): string {
  const words = ["curl"];
  if (user !== undefined) words.push("-u", user);
  if (method === "HEAD") words.push("-I");
  else if (method !== "GET") words.push("-X", method);
  words.push(origin + url);
  if (/\/projects\/\d+(?:[/?]|$)/.test(url)) words.push("-H", "X-Is-Resource-Name: true");
  if (body !== undefined)
    words.push("-H", "Content-Type: application/json", "--data-raw", body.replace(/\n\s*/g, " "));
  return words.map(quoted).join(" ");
}

/** Returns a value with only the required fields. */
export function sampleOf(schema: Schema): unknown {
  const [type = "object"] = [schema.type].flat();
  const fields = (schema.required ?? []).map((name) => [
    name,
    sampleOf(schema.properties?.[name] ?? {}),
  ]);
  const byType: Record<string, unknown> = {
    object: Object.fromEntries(fields),
    array: [],
    string: "",
    boolean: false,
  };
  return schema.default ?? schema.enum?.[0] ?? byType[type] ?? schema.minimum ?? 0;
}

/** Describes a schema in TypeScript's notation. */
export function outlineOf(schema: Schema, indent = ""): string {
  const { items, properties, required, additionalProperties: others } = schema;
  if (schema.enum) return schema.enum.map((value) => JSON.stringify(value)).join(" | ");
  if (items) return `Array<${outlineOf(items, indent)}>`;
  const fields = Object.entries(properties ?? {}).map(([name, field]): [string, Schema] => [
    required?.includes(name) ? name : `${name}?`,
    field,
  ]);
  if (typeof others === "object") fields.push(["[key]", others]);
  if (fields.length === 0) return [schema.type ?? "any"].flat().join(" | ");
  const lines = fields.map(
    ([name, field]) => `${indent}  ${name}: ${outlineOf(field, `${indent}  `)}\n`,
  );
  return `{\n${lines.join("")}${indent}}`;
}
