// Checks of the path from a client to the registry, which only a client can run.

import type { HealthCheck } from "@sampan/env/health";
import type { ClientCheckName } from "@sampan/registry/schema";
import { rejectsUpload } from "../admin/client/probe.ts";
import type { TokenFlow } from "../admin/client/token-flow.ts";

type ClientCheck<Deps> = HealthCheck<Deps> & { readonly name: ClientCheckName };

const externalUrl: ClientCheck<TokenFlow> = {
  name: "external-url",
  severity: "error",
  description: "The external URL gives clients a token realm that does not work or lacks TLS.",
  remedy: "Set `--external-url` to the URL that clients use.",
  run({ url, realm, realmFailure, hasExternalUrl, isDowngrade }) {
    if (hasExternalUrl === false || realm.startsWith(`${url}/`)) return [];
    const failure = isDowngrade ? "does not use TLS" : realmFailure;
    if (failure === null) return [];
    const message = `Container clients log in at the token realm ${realm}, which ${failure}.`;
    const remedy =
      `Set the server's external URL to the one that clients use, as in \`--external-url ${url}\`.` +
      (hasExternalUrl ? "" : " If it has none, make the proxy send Host and X-Forwarded-Proto.");
    return [{ object: url, message, remedy }];
  },
};

const tokenRealm: ClientCheck<TokenFlow> = {
  name: "token-realm",
  severity: "error",
  description: "The token realm has the registry's host, but issues no valid token.",
  remedy: "Make the proxy pass `/service/token` to the registry.",
  run({ url, realm, realmFailure, hasExternalUrl }) {
    if (realmFailure === null || (hasExternalUrl !== false && !realm.startsWith(`${url}/`)))
      return [];
    const message = `Container clients log in at the token realm ${realm}, which ${realmFailure}.`;
    const remedy =
      "Make the proxy pass all paths to the registry, with the client's scheme in X-Forwarded-Proto.";
    return [{ object: url, message, remedy }];
  },
};

const forwardedProto: ClientCheck<TokenFlow> = {
  name: "proxy-forwarded-proto",
  severity: "error",
  description: "A proxy ends TLS, but sends no `X-Forwarded-Proto` or is not trusted.",
  remedy: "Send the header, and list the proxy in `--trusted-proxies`.",
  run({ url, realm, hasExternalUrl, isDowngrade }) {
    if (hasExternalUrl !== false || !isDowngrade) return [];
    const message =
      "The registry gets no X-Forwarded-Proto from a trusted proxy, so it sends container " +
      `clients to the token realm ${realm}, without TLS.`;
    const remedy =
      "Send the header (in nginx, `proxy_set_header X-Forwarded-Proto $scheme;`) and list the " +
      `proxy in \`--trusted-proxies\`, or start the server with \`--external-url ${url}\`.`;
    return [{ object: url, message, remedy }];
  },
};

const host: ClientCheck<TokenFlow> = {
  name: "proxy-host",
  severity: "error",
  description: "A proxy changes the host or the port in `Host`.",
  remedy: "Pass the header on, or set `--external-url`.",
  run({ url, realm, hasExternalUrl, isOtherHost }) {
    if (hasExternalUrl !== false || !isOtherHost) return [];
    const message = `A proxy changes the Host header, so container clients get the token realm ${realm}.`;
    const remedy =
      "Pass the header on (in nginx, `proxy_set_header Host $http_host;`), or start the server " +
      `with \`--external-url ${url}\`.`;
    return [{ object: url, message, remedy }];
  },
};

export const proxyAuthorization: ClientCheck<TokenFlow> = {
  name: "proxy-authorization",
  severity: "error",
  description: "A proxy removes the `Authorization` header.",
  remedy: "Pass the header on.",
  run({ url, losesAuthorization }) {
    const message = "A proxy removes the Authorization header, so clients cannot log in.";
    const remedy = "Pass the header on; in nginx, delete `proxy_set_header Authorization`.";
    return losesAuthorization ? [{ object: url, message, remedy }] : [];
  },
};

export const tokenFlowChecks: readonly HealthCheck<TokenFlow>[] = [
  externalUrl,
  tokenRealm,
  forwardedProto,
  host,
  proxyAuthorization,
];

const uploads = [
  { sizeMiB: 2, severity: "error" },
  { sizeMiB: 64, severity: "error" },
  { sizeMiB: 1_024, severity: "warning" },
] as const;

export const proxyBodyLimit: ClientCheck<string> = {
  name: "proxy-body-limit",
  severity: "error",
  description: "A proxy rejects a layer of 1 GiB (warning) or of 64 MiB (error).",
  remedy: "Remove the proxy's body size limit; in nginx, `client_max_body_size 0;`.",
  async run(url) {
    const rejected = await Promise.all(
      uploads.map(({ sizeMiB }) => rejectsUpload(url, sizeMiB * 2 ** 20)),
    );
    const smallest = uploads[rejected.indexOf(true)];
    if (smallest === undefined) return [];
    const message = `The body size limit of a proxy rejects layers of ${smallest.sizeMiB} MiB with 413.`;
    return [{ object: url, message, remedy: proxyBodyLimit.remedy, severity: smallest.severity }];
  },
};
