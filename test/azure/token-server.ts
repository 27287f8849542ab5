// A stand-in for the token endpoint of Microsoft Entra ID, which exchanges a pod's federated token.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { Issued } from "../clients/registry/authority.ts";

export const tenantId = "11111111-1111-4111-8111-111111111111";
export const clientId = "22222222-2222-4222-8222-222222222222";

export interface TokenServer {
  readonly authorityHost: string;
  /** The federated token that it accepts. */
  assertion: string;
  lifetimeSeconds: number;
  /** The access tokens so far. */
  readonly issued: string[];
  close(): void;
}

export async function startTokenServer(tls: Issued, assertion: string): Promise<TokenServer> {
  const pair = { cert: readFileSync(tls.certificate), key: readFileSync(tls.key) };
  const http = createServer(pair, async (request, response) => {
    const form = new URLSearchParams(await text(request));
    const expected = {
      grant_type: "client_credentials",
      client_id: clientId,
      client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
      client_assertion: server.assertion,
      scope: "https://storage.azure.com/.default",
    };
    const isRight =
      request.method === "POST" &&
      request.url === `/${tenantId}/oauth2/v2.0/token` &&
      Object.entries(expected).every(([name, value]) => form.get(name) === value);
    response.writeHead(isRight ? 200 : 401, { "content-type": "application/json" });
    const refusal = {
      error: "invalid_client",
      error_description: "AADSTS70021: No matching federated identity record found.",
    };
    response.end(JSON.stringify(isRight ? issue(server) : refusal));
  }).listen(0, "127.0.0.1");
  await once(http, "listening");
  const server: TokenServer = {
    authorityHost: `https://127.0.0.1:${(http.address() as AddressInfo).port}/`,
    assertion,
    lifetimeSeconds: 3_600,
    issued: [],
    close: () => http.close().closeAllConnections(),
  };
  return server;
}

/** Azurite checks the issuer, the audience and the times of a token, but not its signature. */
function issue({ lifetimeSeconds, issued }: TokenServer): object {
  const now = Math.floor(Date.now() / 1_000);
  const claims = {
    iss: `https://sts.windows.net/${tenantId}/`,
    aud: "https://storage.azure.com",
    oid: clientId,
    tid: tenantId,
    iat: now,
    nbf: now,
    exp: now + lifetimeSeconds,
  };
  const parts = [{ alg: "RS256", typ: "JWT" }, claims, issued.length];
  const token = parts
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  issued.push(token);
  return { token_type: "Bearer", expires_in: lifetimeSeconds, access_token: token };
}
