// Exchanges the federated token of a Kubernetes service account for an access token of Microsoft Entra
// ID (OAuth's client credentials grant with a client assertion).

import { readFile } from "node:fs/promises";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { isLoopback, tryParseJsonObject } from "@sampan/env/parse";
import type { AzureWorkloadIdentity } from "../objects/azure-target.ts";
import { AzureFailure, type AzureFailureKind } from "../objects/failure.ts";
import type { HttpClient } from "../remote/index.ts";
import { failureOfNetwork, kindOfStatus, retryAfterOf } from "./errors.ts";

const scope = "https://storage.azure.com/.default";
const responseBytesMax = 256 * 1024;
/** The pause after a renewal has failed, while the old token is still valid. */
const renewalRetryMs = 30_000;
/** A token is used for this share of its lifetime, and renewed from half of it. */
const usableShare = 0.9;

interface AccessToken {
  readonly value: string;
  /** Both are monotonic times. */
  readonly untilMs: number;
  renewAtMs: number;
}

export class AccessTokens {
  readonly #env: Env;
  readonly #http: HttpClient;
  readonly #exchanges = new SingleFlight<null, AccessToken>();
  #token: AccessToken | null = null;

  constructor(env: Env, http: HttpClient) {
    this.#env = env;
    this.#http = http;
  }

  /** Renews a valid token in the background, so that an outage of Entra ID delays no request. */
  async get(identity: AzureWorkloadIdentity): Promise<string> {
    const renew = () =>
      this.#exchanges.run(null, async () => {
        this.#token = await this.#exchange(identity).catch((error: unknown) => {
          throw failureOfNetwork(error);
        });
        return this.#token;
      });
    const nowMs = this.#env.clock.monotonic();
    const token = this.#token;
    if (token === null || nowMs >= token.untilMs) return (await renew()).value;
    if (nowMs >= token.renewAtMs) {
      token.renewAtMs = nowMs + renewalRetryMs;
      renew().catch((error: unknown) => {
        this.#env.log.warn("cannot renew the access token for Azure", {
          error: errorMessage(error),
        });
      });
    }
    return token.value;
  }

  /** Forgets a token that the storage service has rejected. */
  reject(value: string): void {
    if (this.#token?.value === value) this.#token = null;
  }

  async #exchange(identity: AzureWorkloadIdentity): Promise<AccessToken> {
    const { clock } = this.#env;
    const url = tokenUrl(identity);
    const form = Buffer.from(
      new URLSearchParams({
        grant_type: "client_credentials",
        client_id: identity.clientId,
        client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
        client_assertion: await readAssertion(identity.tokenFile),
        scope,
      }).toString(),
    );
    const sentMs = clock.monotonic();
    const response = await this.#http.send({
      method: "POST",
      url,
      headers: { "content-type": "application/x-www-form-urlencoded", accept: "application/json" },
      body: {
        bytes: form.byteLength,
        async *open() {
          yield form;
        },
      },
      repeatable: true,
    });
    const text = Buffer.from(await response.bytes(responseBytesMax)).toString();
    const answer = tryParseJsonObject(text) ?? {};
    const value = answer["access_token"];
    const lifetimeMs = Number(answer["expires_in"]) * 1000;
    const { status } = response;
    if (status === 200 && typeof value === "string" && /^[!-~]+$/.test(value) && lifetimeMs > 0) {
      return {
        value,
        untilMs: sentMs + lifetimeMs * usableShare,
        renewAtMs: sentMs + lifetimeMs / 2,
      };
    }
    // Only the code is repeated, because a description may quote the assertion.
    const code = /AADSTS\d+/.exec(text)?.[0] ?? "no error code";
    const message =
      `${url.origin} gave no access token (${code}); check the client ID, the tenant ID and the ` +
      "identity's federated credential";
    const failure = { name: "TokenExchangeFailed", status, message };
    const retryAfterMs = retryAfterOf(response, clock.now());
    throw new AzureFailure(kindOfStatus(status, "rejected"), failure, retryAfterMs);
  }
}

/** A bearer token is a secret by itself, so it never crosses a network in plain text. */
export function checkPrivate(url: URL): void {
  if (url.protocol === "https:" || isLoopback(url.hostname.replace(/^\[|\]$/g, ""))) return;
  throw unusable("rejected", `workload identity needs https://, but the address is ${url.origin}`);
}

function tokenUrl({ authorityHost, tenantId }: AzureWorkloadIdentity): URL {
  const text = `${authorityHost.replace(/\/+$/, "")}/${encodeURIComponent(tenantId)}/oauth2/v2.0/token`;
  if (!URL.canParse(text)) throw unusable("rejected", "the authority host is not a URL");
  const url = new URL(text);
  checkPrivate(url);
  return url;
}

async function readAssertion(path: string): Promise<string> {
  const text = await readFile(path, "utf8").catch((error: unknown) => {
    throw unusable("rejected", `cannot read the federated token file ${path}: ${errorCode(error)}`);
  });
  // The file may be in the middle of a rewrite.
  if (text.trim() === "") throw unusable("transient", `the federated token file ${path} is empty`);
  return text.trim();
}

/** The AWS SDK uses the same name, by which a start knows that waiting will not help. */
function unusable(kind: AzureFailureKind, message: string): AzureFailure {
  return new AzureFailure(kind, { name: "CredentialsProviderError", status: null, message });
}
