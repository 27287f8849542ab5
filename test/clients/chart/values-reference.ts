// Derives the chart's schema and its table of values from values.yaml. A key with a comment above it
// is a value; its type is that of its default. Any other key groups values.

import { isObject } from "@sampan/env/parse";
import { loadYaml, parseYaml } from "@sampan/env/parse/yaml";

type Schema = Readonly<Record<string, unknown>>;

export interface Value {
  readonly name: string;
  /** The names from the top, joined with dots. */
  readonly path: string;
  readonly description: string;
  readonly default: unknown;
  /** Empty unless this is a group. */
  readonly members: readonly Value[];
}

/** YAML reads `12345678` as a number. A fraction is refused, because 1.10 would become 1.1. */
const text = { type: ["string", "integer"], minimum: 0, maximum: Number.MAX_SAFE_INTEGER };
const port = { type: ["integer", "null"], minimum: 1, maximum: 65535 };
const list = { type: ["array", "string"] };
const oneOf = (...names: string[]): Schema => ({ enum: names });
const optional = (pattern: string): Schema => ({ pattern: `^(${pattern})?$` });
const url = optional("https?://[^/\\s]+/?");

/** What a default does not tell. A key is a whole path, or the end of paths after a dot. */
const constraints: Readonly<Record<string, Schema>> = {
  "image.tag": { ...text, ...optional("\\w[\\w.-]*") },
  "image.digest": optional("sha256:[0-9a-f]{64}"),
  "image.architectures": { items: oneOf("amd64", "arm64") },
  "image.pullPolicy": oneOf("Always", "IfNotPresent", "Never"),
  nameOverride: optional("[a-z][a-z0-9-]*"),
  fullnameOverride: optional("[a-z][a-z0-9-]*"),
  logLevel: oneOf("debug", "info", "warn", "error"),
  "outbound.noProxy": list,
  "registry.externalUrl": url,
  "registry.trustedProxies": list,
  "registry.adminPassword": { ...text, ...optional("[\\s\\S]{8,128}"), minimum: 10_000_000 },
  "registry.drainSeconds": { maximum: 3600 },
  // A ConfigMap holds at most 1 MiB.
  "configuration.document": { maxLength: 1_000_000 },
  "configuration.secrets": {
    uniqueItems: true,
    items: { type: "string", pattern: "^[a-z0-9][a-z0-9.-]*$" },
  },
  "configuration.url": url,
  "reporter.url": url,
  "expose.type": oneOf("clusterIP", "nodePort", "loadBalancer", "ingress", "route"),
  "expose.host": optional("[a-z0-9]([a-z0-9.-]*[a-z0-9])?"),
  "expose.service.externalTrafficPolicy": oneOf("Cluster", "Local"),
  "store.type": oneOf("embedded", "kv", "external"),
  "store.external.url": optional("(tikv|postgres|postgresql)://.+"),
  "blobs.type": oneOf("filesystem", "s3", "azure"),
  "blobs.s3.bucket": { ...text, ...optional("[^/:\\s]+") },
  "blobs.s3.prefix": text,
  "blobs.s3.endpoint": url,
  "blobs.s3.accessKey": text,
  "blobs.s3.secretKey": text,
  "blobs.azure.prefix": text,
  "backup.azure.prefix": text,
  "kv.pd.replicas": { enum: [1, 3, 5] },
  "kv.store.perPod": { minimum: 1, maximum: 16 },
  "kv.regionReplicas": { minimum: 1, maximum: 15 },
  "p2p.agent.runAsUser": { minimum: 1 },
  "p2p.agent.maxUnavailable": { type: ["string", "integer"] },
  "expose.service.port": port,
  "expose.service.nodePort": port,
  ".account": optional("[a-z0-9]{3,24}"),
  ".container": optional("[a-z0-9][a-z0-9-]{1,61}[a-z0-9]"),
  ".existingSecretType": oneOf("key", "sas"),
  ".azureClientId": optional("[0-9a-fA-F-]{36}"),
  ".diskCache": optional("[0-9.]+ ?[MGTP]i?B?"),
  ".encryption": optional("sse-s3|sse-kms|AES256|aws:kms"),
  ".kmsKeyId": optional("\\S+"),
  ".size": { pattern: "^[0-9.]+([MGTP]i?)$" },
  ".settings": { propertyNames: { pattern: "^[a-z][A-Za-z0-9]*$" } },
};

/** Throws if a value has no comment. */
export function readValues(source: string): readonly Value[] {
  const [values, parsed] = [loadYaml(source), parseYaml(source)];
  if (!parsed.ok || !isObject(values)) throw new Error("values.yaml is not a mapping");

  const read = (fields: object, parents: readonly string[]): Value[] =>
    Object.entries(fields).map(([name, value]) => {
      const names = [...parents, name];
      const path = names.join(".");
      const description = commentBefore(source, parsed.value.lineOf(names));
      const isGroup = description === "" && isObject(value) && Object.keys(value).length > 0;
      if (!isGroup && description === "") {
        throw new Error(`values.yaml: describe ${path} in a comment above it`);
      }
      return {
        name,
        path,
        description,
        members: isGroup ? read(value, names) : [],
        default: value,
      };
    });
  return read(values, []);
}

function commentBefore(source: string, line: number): string {
  const lines = source.split("\n").slice(0, line - 1);
  const comment: string[] = [];
  while (lines.at(-1)?.trimStart().startsWith("#")) comment.unshift(lines.pop() ?? "");
  return comment.map((line) => line.replace(/^\s*# ?/, "")).join(" ");
}

/** Returns values.schema.json, with one line for each value. */
export function renderSchema(values: readonly Value[]): string {
  // Helm passes `global` to every subchart, and a parent's condition is usually `enabled`.
  const parent = [`"global": {}`, `"enabled": {"type":"boolean"}`];
  const root = renderGroup(values, parent);
  return `${root.replace("{", `{\n  "$schema": "http://json-schema.org/draft-07/schema#",`)}\n`;
}

function renderGroup(values: readonly Value[], more: readonly string[] = []): string {
  const indent = (lines: string): string => lines.replace(/^/gm, "  ");
  const properties = values.map((value) => {
    const isGroup = value.members.length > 0;
    return `"${value.name}": ${isGroup ? renderGroup(value.members) : JSON.stringify(schemaOf(value))}`;
  });
  const fields = [
    `"type": "object"`,
    `"additionalProperties": false`,
    `"required": ${JSON.stringify(values.filter(isRequired).map((value) => value.name))}`,
    `"properties": {\n${indent([...properties, ...more].join(",\n"))}\n}`,
  ];
  return `{\n${indent(fields.join(",\n"))}\n}`;
}

/** Helm removes a key that is set to null, which is harmless only if it may be empty. */
function isRequired(value: Value): boolean {
  // An upgrade from 0.2.0 with --reuse-values lacks this group.
  if (value.path.startsWith("configuration")) return false;
  // One from 0.3.0 lacks these values.
  if (["kv.store.perPod", "p2p.agent.surge", "p2p.agent.runAsUser"].includes(value.path))
    return false;
  // One from 0.4.0 lacks this group.
  if (value.path.startsWith("masterKey")) return false;
  // One from 0.5.0 lacks these groups.
  if (/^(blobs|backup)\.azure/.test(value.path)) return false;
  // One from 0.6.0 lacks this group.
  if (value.path.startsWith("reporter")) return false;
  return value.members.length > 0 || (typeof value.default !== "object" && value.default !== "");
}

function schemaOf(value: Value): Schema {
  return {
    ...typeOf(value.default),
    ...(constraints[value.path] ?? constraints[`.${value.name}`]),
  };
}

function typeOf(example: unknown): Schema {
  if (example === null) return {};
  if (Array.isArray(example)) return { type: "array" };
  if (Number.isInteger(example)) return { type: "integer", minimum: 0 };
  return { type: typeof example };
}

/** Returns the Markdown table. */
export function renderTable(values: readonly Value[]): string {
  const rows = (value: Value): string[] => {
    if (value.members.length > 0) return value.members.flatMap(rows);
    const shown = JSON.stringify(value.default);
    const isEmpty = ['""', "{}", "[]", "null"].includes(shown);
    const cells = [`\`${value.path}\``, isEmpty ? "" : `\`${shown}\``, value.description];
    return [`| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`];
  };
  return ["| Value | Default | Meaning |", "|---|---|---|", ...values.flatMap(rows)].join("\n");
}
