// The requests that the registry makes as a client of an OpenID Connect provider. This file imports
// `openid-client`, so load it with `await import`.

import { hash } from "node:crypto";
import { type Env, err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import * as openid from "openid-client";
import { type Claims, unsafeUrlReason } from "../../base/index.ts";
import type { Tokens } from "./grant-secrets.core.ts";
import { type FetchedGroups, fetchGraphGroups } from "./group-overage.ts";
import { type IssuerMetadata, type Issuers, issuerLimits } from "./issuers.ts";

/** The random values that tie a response of the provider to the browser that started the sign-in. */
export interface Challenge {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  readonly redirectUri: string;
}

export interface ClientFailure {
  /** `revoked`: the provider no longer accepts the user's code or token. */
  readonly code: "revoked" | "invalid" | "unavailable";
  readonly message: string;
}

type Outcome<T> = Promise<Result<T, ClientFailure>>;

export interface OidcClient {
  authorizationUrl(challenge: Challenge, parameters: Record<string, string>): string;
  /** Exchanges the code in the callback's query. Checks the state and the nonce. */
  exchange(query: string, challenge: Challenge): Outcome<Tokens>;
  refresh(refreshToken: string): Outcome<Tokens>;
  verify(idToken: string, isFromIssuer: boolean): Outcome<Claims & { readonly sub: string }>;
  /** Returns null if the provider has no UserInfo endpoint. */
  userInfo(accessToken: string, subject: string): Outcome<Claims | null>;
  /** Fetches the groups that did not fit into the ID token. */
  overageGroups(accessToken: string): Promise<FetchedGroups>;
  /** Returns null if the provider has no logout endpoint. */
  logoutUrl(idToken: string | null, returnUrl: string): string | null;
}

export interface Registration {
  readonly endpoint: string;
  readonly clientId: string;
  /** Empty for a public client. */
  readonly clientSecret: string;
}

/** Returns why the registry cannot sign users in at this issuer, or null. */
export function unusableReason(metadata: IssuerMetadata): string | null {
  for (const name of ["authorization_endpoint", "token_endpoint", "jwks_uri"]) {
    const url = metadata[name];
    if (typeof url !== "string") return `the discovery document has no ${name}`;
    const reason = unsafeUrlReason(url);
    if (reason !== null) return `${name}: ${reason}`;
  }
  return null;
}

export async function connect(
  env: Env,
  issuers: Issuers,
  registration: Registration,
): Outcome<OidcClient> {
  const { endpoint, clientId } = registration;
  const discovered = await issuers.discover(endpoint);
  if (!discovered.ok) return discovered;
  const metadata = discovered.value;
  const reason = unusableReason(metadata);
  if (reason !== null) return err({ code: "unavailable", message: reason });
  const config = new openid.Configuration(
    metadata as openid.ServerMetadata,
    clientId,
    { [openid.clockTolerance]: issuerLimits.clockSkewS },
    clientAuthentication(metadata, registration),
  );
  config[openid.customFetch] = issuers.fetch;
  // `issuers.fetch` allows plain HTTP only on a loopback address.
  openid.allowInsecureRequests(config);

  const tokensOf = (response: openid.TokenEndpointResponse): Tokens => ({
    accessToken: response.access_token,
    refreshToken: response.refresh_token ?? null,
    idToken: response.id_token ?? null,
    expiresMs:
      response.expires_in === undefined ? null : env.clock.now() + response.expires_in * 1000,
  });

  return ok({
    authorizationUrl: ({ state, nonce, verifier, redirectUri }, parameters) =>
      openid.buildAuthorizationUrl(config, {
        ...parameters,
        redirect_uri: redirectUri,
        state,
        nonce,
        code_challenge: hash("sha256", verifier, "base64url"),
        code_challenge_method: "S256",
      }).href,
    exchange: (query, { state, nonce, verifier, redirectUri }) =>
      attempt(async () => {
        const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
        const url = new URL(`${redirectUri}?${query}`);
        return tokensOf(await openid.authorizationCodeGrant(config, url, checks));
      }),
    refresh: (token) =>
      attempt(async () => tokensOf(await openid.refreshTokenGrant(config, token))),
    async verify(idToken, isFromIssuer) {
      const expected = { issuer: endpoint, audience: clientId, isFromIssuer };
      const verified = await issuers.verify(idToken, expected);
      if (!verified.ok) return verified;
      const { sub } = verified.value;
      if (typeof sub === "string" && sub !== "") return ok({ ...verified.value, sub });
      return err({ code: "invalid", message: "the token has no subject" });
    },
    userInfo: (accessToken, subject) =>
      attempt(async () =>
        metadata["userinfo_endpoint"] === undefined
          ? null
          : openid.fetchUserInfo(config, accessToken, subject),
      ),
    overageGroups: (accessToken) => fetchGraphGroups(env, issuers, metadata, accessToken),
    logoutUrl(idToken, returnUrl) {
      if (unsafeUrlReason(String(metadata["end_session_endpoint"])) !== null) return null;
      const hint: Record<string, string> = idToken === null ? {} : { id_token_hint: idToken };
      return openid.buildEndSessionUrl(config, { ...hint, post_logout_redirect_uri: returnUrl })
        .href;
    },
  });
}

function clientAuthentication(
  metadata: IssuerMetadata,
  { clientId, clientSecret }: Registration,
): openid.ClientAuth {
  if (clientSecret === "") return openid.None();
  const methods = metadata["token_endpoint_auth_methods_supported"];
  if (Array.isArray(methods) && !methods.includes("client_secret_basic")) {
    return openid.ClientSecretPost(clientSecret);
  }
  // The library also escapes "-", "." and "_", which fails at a provider that does not decode them.
  const pair = `${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`;
  return (_server, _client, _body, headers) =>
    headers.set("authorization", `Basic ${Buffer.from(pair).toString("base64")}`);
}

async function attempt<T>(request: () => Promise<T>): Outcome<T> {
  try {
    return ok(await request());
  } catch (error) {
    return err(failureOf(error));
  }
}

const descriptionCharsMax = 300;

function failureOf(error: unknown): ClientFailure {
  if (error instanceof openid.ResponseBodyError) {
    const text = `${error.error} ${error.error_description ?? ""}`.slice(0, descriptionCharsMax);
    const message = `the provider returned ${text.trim()}`;
    if (error.status >= 500 || error.status === 429) return { code: "unavailable", message };
    // Any other error, such as a wrong client secret, says nothing about the user.
    const isRevoked = ["invalid_grant", "access_denied"].includes(error.error);
    return { code: isRevoked ? "revoked" : "invalid", message };
  }
  if (error instanceof openid.WWWAuthenticateChallengeError) {
    return { code: "invalid", message: `the provider returned status ${error.status}` };
  }
  const cause: unknown = Reflect.get(Object(error), "cause");
  if (cause instanceof IoError) return { code: "unavailable", message: cause.message };
  if (cause instanceof Response) {
    const isDown = cause.status >= 500 || cause.status === 429;
    const message = `${errorMessage(error)} (status ${cause.status})`;
    return { code: isDown ? "unavailable" : "invalid", message };
  }
  // The cause of a validation error names the claim.
  return { code: "invalid", message: errorMessage(errorCode(cause) ? cause : error) };
}
