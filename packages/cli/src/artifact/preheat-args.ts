// Turns the arguments of `sampan preheat` into the `args` of a job in Dragonfly's job API.

import { parseImageReference } from "@sampan/oci/model";
import { CommandFailure } from "../failure.ts";
import { readSecretLine, rejectUnused } from "../input.ts";
import type { PreheatScope } from "../preheat-scope.ts";
import { findLogin } from "../saved-login.ts";
import type { Terminal } from "../terminal.ts";
import { readPair } from "./connection.ts";
import { parseLocation } from "./location.ts";

export interface JobOptions {
  readonly scope?: PreheatScope;
  readonly zone?: string;
  readonly platform?: readonly string[];
  readonly pull?: boolean;
  readonly startup?: boolean;
  readonly credsStdin?: boolean;
  readonly header?: readonly string[];
  readonly filteredQueryParam?: readonly string[];
  /** In milliseconds. */
  readonly timeout?: number;
}

export async function jobArgs(
  terminal: Terminal,
  target: string,
  options: JobOptions,
): Promise<object> {
  const {
    credsStdin,
    filteredQueryParam,
    platform,
    pull,
    scope = "all_peers",
    startup,
    timeout = 0,
    zone,
  } = options;
  if (scope !== "all_peers")
    rejectUnused({ "--zone": zone, "--pull": pull }, "with --scope supernode");
  if (zone?.trim() === "") throw new CommandFailure("--zone must not be empty", 2);
  const headers = Object.fromEntries((options.header ?? []).map(parseHeader));
  const hasAuthorization = "authorization" in headers;
  if (hasAuthorization)
    rejectUnused({ "--creds-stdin": credsStdin }, "with an Authorization header");
  const typed = credsStdin === true ? readPair(await readSecretLine(terminal, 0)) : null;
  const common = {
    scope,
    zone: zone?.trim(),
    timeout: timeout * 1e6,
    headers,
  };
  const name = withoutImageScheme(target.trim());
  if (name.includes("://")) {
    rejectUnused({ "--platform": platform, "--pull": pull, "--startup": startup }, "for a file");
    const filtered = filteredQueryParam?.join("&");
    return { ...common, ...typed, type: "file", url: name, filtered_query_params: filtered };
  }

  rejectUnused({ "--filtered-query-param": filteredQueryParam }, "for an image");
  if (pull) rejectUnused({ "--platform": platform }, "with --pull");
  if (pull && startup)
    throw new CommandFailure("--pull needs the whole image; leave out --startup", 2);
  if (Object.keys(headers).some((header) => header !== "authorization")) {
    throw new CommandFailure("--header can set only Authorization for an image", 2);
  }
  const parsed = parseImageReference(name);
  const full = parsed.ok && parsed.value.registry === null ? `docker.io/${name}` : name;
  const location = parseLocation(full, "IMAGE", { plainHttp: false, tls: false });
  const { host, reference, repository, tag } = location;
  const query = { host, repository, defaultHelper: "always" } as const;
  const login = typed ?? (hasAuthorization ? null : await findLogin(terminal, query));
  if (login?.identityToken !== undefined) {
    const remedy = "use --creds-stdin or an Authorization header";
    throw new CommandFailure(`cannot preheat with the identity token saved for ${host}; ${remedy}`);
  }
  const wanted = reference?.type === "digest" ? reference.digest : (tag ?? "latest");
  const url = `https://${host}/v2/${repository}/manifests/${wanted}`;
  return { ...common, ...login, type: "image", url, platform: platform?.join(","), pull, startup };
}

/** Dragonfly names an image by its manifest's URL. As a file, that would load none of the layers. */
function withoutImageScheme(target: string): string {
  const manifestUrl = /^https?:\/\/([^/@]+)\/v2\/([^?#]+)\/manifests\/([^/?#]+)$/;
  const [, host, repository, reference] = manifestUrl.exec(target) ?? [];
  if (reference === undefined) return target.replace(/^docker:\/\//, "");
  return `${host}/${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
}

function parseHeader(text: string): [name: string, value: string] {
  const colon = text.indexOf(":");
  // The text is not quoted, because it may be a secret.
  if (colon < 1) throw new CommandFailure("invalid --header: expected 'NAME: VALUE'", 2);
  return [text.slice(0, colon).trim().toLowerCase(), text.slice(colon + 1).trim()];
}
