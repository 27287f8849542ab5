// Parses the bodies of Dragonfly's job API (`CreatePreheatJobRequest` in its manager), and of the
// older `/preheats` API that Harbor uses up to 2.11. Pure.

import { err, ok, type Result } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import type { PreheatRequest, PreheatScope } from "@sampan/p2p/supernode";

type Fields = Readonly<Record<string, unknown>>;

/** Ignoring one of these would load other content, or load it on other nodes, than requested. */
const unsupported = ["ips", "count", "percentage", "object_storage", "hdfs"];
const textFields = [
  "url",
  "digest",
  "scope",
  "zone",
  "platform",
  "username",
  "password",
  "filtered_query_params",
];
/** Harbor 2.12 sends `single_peer`, and later releases send an empty scope by default. */
const supernodeScopes = ["", "single_peer", "single_seed_peer", "all_seed_peers"];
const dockerHubHosts = ["registry-1.docker.io", "index.docker.io"];
const nanosecondsPerMs = 1e6;

/** Errors do not quote the body, which contains credentials. */
export function parseJob(body: unknown): Result<PreheatRequest, string> {
  if (!isObject(body) || body["type"] !== "preheat") return err('type must be "preheat"');
  return isObject(body["args"]) ? parseArgs(body["args"]) : err("args must be an object");
}

export function parseLegacyJob(body: unknown): Result<PreheatRequest, string> {
  return isObject(body) ? parseArgs(body) : err("the body must be a JSON object");
}

function parseArgs(args: Fields): Result<PreheatRequest, string> {
  const rejected = unsupported.find((name) => !isUnset(args[name]));
  if (rejected !== undefined) return err(`${rejected} is not supported`);
  const notText = textFields.find((name) => typeof (args[name] ?? "") !== "string");
  if (notText !== undefined) return err(`${notText} must be a string`);
  const text = (name: string): string => String(args[name] ?? "");

  const urls = [args["url"], args["urls"]].flat().filter((url) => !isUnset(url));
  const [url] = urls;
  if (urls.length !== 1 || typeof url !== "string") return err("a job needs exactly one url");
  const scope = parseScope(text("scope"), text("zone"));
  if (!scope.ok) return scope;
  const timeout = args["timeout"] ?? 0;
  if (typeof timeout !== "number") return err("timeout must be a number of nanoseconds");
  const job = {
    scope: scope.value,
    ...(timeout === 0 ? {} : { timeoutMs: timeout / nanosecondsPerMs }),
  };

  const given = args["headers"] ?? {};
  if (!isObject(given)) return err("headers must be an object");
  const headers = new Map<string, string>();
  for (const [name, value] of Object.entries(given)) {
    if (typeof value !== "string") return err("the values of headers must be strings");
    headers.set(name.toLowerCase(), value);
  }
  if (text("username") !== "" && !headers.has("authorization")) {
    const login = Buffer.from(`${text("username")}:${text("password")}`).toString("base64");
    headers.set("authorization", `Basic ${login}`);
  }

  // These are extensions of Dragonfly's API.
  const startup = args["startup"] ?? false;
  if (typeof startup !== "boolean") return err("startup must be true or false");
  const pull = args["pull"] ?? false;
  if (typeof pull !== "boolean") return err("pull must be true or false");
  if (args["type"] === "file") {
    if (pull) return err("pull applies only to an image");
    if (startup) return err("startup applies only to an image");
    // dfget sends its --application and --tag as these headers, which identify the file.
    for (const label of ["application", "tag"].filter(text)) {
      headers.set(`x-dragonfly-${label}`, encodeURIComponent(Buffer.from(text(label)).toString()));
    }
    const filteredQueryParams = split(text("filtered_query_params"), "&");
    const content = { type: "file", url, headers: [...headers], filteredQueryParams } as const;
    return ok({ ...job, content });
  }
  if (args["type"] !== "image") return err('the type to preheat must be "image" or "file"');
  const image = parseManifestUrl(url);
  if (image === null) return err("url must be http(s)://HOST/v2/REPOSITORY/manifests/REFERENCE");
  const content = {
    type: "image",
    ...image,
    reference: text("digest") || image.reference,
    credential: headers.get("authorization") ?? "",
    platforms: split(text("platform"), ","),
    ...(pull ? { pull } : {}),
    ...(startup ? { startup } : {}),
  } as const;
  return ok({ ...job, content });
}

/** `zone` is an extension of Dragonfly's API. */
function parseScope(scope: string, zone: string): Result<PreheatScope, string> {
  if (scope === "all_peers") return ok(zone === "" ? { type: "all" } : { type: "zone", zone });
  if (zone !== "") return err("zone requires the scope all_peers");
  if (supernodeScopes.includes(scope)) return ok({ type: "supernode" });
  return err("scope must be single_seed_peer, all_seed_peers or all_peers");
}

/** The scheme is ignored: as in a pull, the setting `plainHttp` decides whether TLS is used. */
function parseManifestUrl(text: string) {
  const pattern = /^https?:\/\/([^/@]+)\/v2\/(.+)\/manifests\/([^/?#]+)(?:[?#].*)?$/i;
  const [, host, repository, reference] = pattern.exec(text) ?? [];
  if (host === undefined || repository === undefined || reference === undefined) return null;
  const registry = dockerHubHosts.includes(host.toLowerCase()) ? "docker.io" : host;
  return { registry, repository, reference: reference.replace(/%3A/i, ":") };
}

function split(text: string, separator: string): string[] {
  return text
    .split(separator)
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** Go clients send the zero value for a field that they do not use. */
function isUnset(value: unknown): boolean {
  return !value || (Array.isArray(value) && value.length === 0);
}
