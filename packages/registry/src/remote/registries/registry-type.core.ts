// The supported types of remote registries, with Harbor's names, and the URL rules of each.

import type { Result } from "@sampan/env";

export const registryTypes = [
  "aws-ecr",
  "azure-acr",
  "docker-hub",
  "docker-registry",
  "github-ghcr",
  "gitlab",
  "google-gcr",
  "harbor",
  "jfrog-artifactory",
  "quay",
] as const;
export type RegistryType = (typeof registryTypes)[number];

/** Docker Hub's URL as users enter it, followed by the address of its registry API. */
export const dockerHubUrl = "https://hub.docker.com";
const dockerHubAddress = "https://registry-1.docker.io";

export const githubRegistryUrl = "https://ghcr.io";

export function parseRegistryType(text: string): Result<RegistryType, string> {
  const type = registryTypes.find((known) => known === text);
  if (type !== undefined) return { ok: true, value: type };
  const known = registryTypes.join(", ");
  const error =
    `registries of type ${JSON.stringify(text)} are not supported, only ${known}; ` +
    "most others can be used as docker-registry";
  return { ok: false, error };
}

/** At the other types, a path would be a namespace that was entered by mistake. */
const typesWithPath: readonly RegistryType[] = ["docker-registry", "harbor", "jfrog-artifactory"];

/** Removes trailing slashes and defaults to http, as Harbor does. */
export function parseRegistryUrl(text: string, type: RegistryType): Result<string, string> {
  const trimmed = text.trim().replace(/\/+$/, "");
  const url = trimmed.includes("://") ? trimmed : `http://${trimmed}`;
  const path = /^https?:\/\/[^/\\?#@\s]+((?:\/[\w~-][\w.~-]*)*)$/i.exec(url)?.[1];
  if (path === undefined || !URL.canParse(url)) {
    const form = "http://HOST[:PORT][/PATH] or https://HOST[:PORT][/PATH]";
    return { ok: false, error: `url must have the form ${form}, without a login or a query` };
  }
  if (path !== "" && !typesWithPath.includes(type)) {
    return { ok: false, error: `url must not have a path for type ${type}` };
  }
  if (path.split("/").includes("v2")) {
    return { ok: false, error: "url must end before /v2, which is added to every request" };
  }
  // This type always sends the credentials to Docker Hub, regardless of the URL.
  const isDockers = /(?:^|\.)docker\.(?:com|io)$/.test(new URL(url).hostname);
  if (type === "docker-hub" && !isDockers) {
    return { ok: false, error: `url must be ${dockerHubUrl} for type docker-hub` };
  }
  if (type === "aws-ecr" && parseEcrUrl(url) === null) {
    const form = "https://ACCOUNT.dkr.ecr.REGION.amazonaws.com";
    return { ok: false, error: `url must have the form ${form} for type aws-ecr` };
  }
  return { ok: true, value: url };
}

/** Returns the URL that `/v2/` is appended to. */
export function addressOf(registry: { readonly type: RegistryType; readonly url: string }): URL {
  return new URL(registry.type === "docker-hub" ? dockerHubAddress : registry.url);
}

/** Google Artifact Registry accepts a blob only in one request. */
export function supportsChunkedUpload(type: RegistryType): boolean {
  return type !== "google-gcr";
}

export interface EcrAddress {
  /** Null for the URL of the API, which stands for the account of the access key. */
  readonly account: string | null;
  readonly region: string;
  /** The URL of the region's API. */
  readonly api: string;
}

const ecrUrl =
  /^https:\/\/(?:api|(\d{12})\.dkr)\.ecr(-fips)?\.([a-z0-9-]+)\.(amazonaws\.com(?:\.cn)?)$/;

/** Accepts the URL of a private ECR registry or, as Harbor does, of a region's API. */
export function parseEcrUrl(url: string): EcrAddress | null {
  const match = ecrUrl.exec(url);
  if (match === null) return null;
  const [, account = null, fips = "", region = "", domain] = match;
  // Other services have host names of this form too, such as S3 for a bucket named `api.ecr`.
  if (!/^[a-z]{2}(?:-[a-z]+)+-\d+$/.test(region)) return null;
  return { account, region, api: `https://api.ecr${fips}.${region}.${domain}` };
}
