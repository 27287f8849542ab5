// A real OpenID Connect provider (`oidc-provider`) on a free loopback port, for tests. It rotates
// refresh tokens, and revokes the whole grant if one is used twice.

import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { createNodeEnv } from "@sampan/env/node";
import { SignJWT } from "jose";
import Provider, { type Adapter, type AdapterPayload } from "oidc-provider";

export { createVisitor } from "./visitor.ts";

export const clientId = "sampan";
export const clientSecret = "a client-secret+with/punctuation";

export interface TestProvider {
  readonly issuer: string;
  /** The claims of each account, by subject. Delete an entry to remove the account. */
  readonly accounts: Map<string, Record<string, unknown>>;
  /** The path of every request so far. */
  readonly requests: string[];
  /** The provider drops the connection of a request for one of these paths. */
  downPaths: RegExp | null;
  /** The token endpoint waits for this promise before it responds. */
  tokenGate: Promise<void> | null;
  /** Fields to add to the discovery document. */
  discovery: Record<string, unknown>;
  /** Claims to change in the ID tokens that the token endpoint returns. */
  alteredClaims: Record<string, unknown> | null;
  /** If true, those ID tokens are signed with a key that the provider does not publish. */
  usesUnknownKey: boolean;
  /** If true, the token endpoint returns no ID token. */
  omitsIdToken?: boolean;
  /** Replaces the signing key, and withdraws the old one. */
  rotateKey(): void;
  /** Revokes the tokens of the latest sign-in, as some providers do at its logout. */
  revokeLatestGrant(): void;
  /** Signs an ID token for the registry with the current key. */
  sign(claims: Record<string, unknown>): Promise<string>;
  close(): Promise<void>;
}

const env = createNodeEnv({ service: "provider", log: { level: "error", format: "json" } });

const newKey = () => ({
  kid: env.random.uuid(),
  key: generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey,
});

const storage = new Map<string, AdapterPayload>();

/** Replaces the library's own storage in memory, which prints a warning at every start. */
function createAdapter(model: string): Adapter {
  const keyOf = (id: string) => `${model} ${id}`;
  const entries = () => [...storage].filter(([key]) => key.startsWith(keyOf("")));
  return {
    upsert: async (id, payload) => void storage.set(keyOf(id), payload),
    find: async (id) => storage.get(keyOf(id)),
    findByUid: async (uid) => entries().find(([, payload]) => payload.uid === uid)?.[1],
    findByUserCode: async () => undefined,
    async consume(id) {
      const consumed = Math.floor(env.clock.now() / 1000);
      storage.set(keyOf(id), { ...storage.get(keyOf(id)), consumed });
    },
    destroy: async (id) => void storage.delete(keyOf(id)),
    async revokeByGrantId(grantId) {
      for (const [key, payload] of entries()) if (payload.grantId === grantId) storage.delete(key);
    },
  };
}

/** `registries` are the origins that the provider redirects to. */
export async function startProvider(...registries: string[]): Promise<TestProvider> {
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "", issuer);
    self.requests.push(pathname);
    if (self.downPaths?.test(pathname)) request.socket.destroy();
    else if (!pathname.startsWith("/interaction/")) void provider.callback()(request, response);
    else interact(provider, request, response).catch(() => response.writeHead(500).end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let signer = newKey();

  const signWith = (key: KeyObject, claims: Record<string, unknown>) => {
    const iat = Math.floor(env.clock.now() / 1000);
    return new SignJWT({ iss: issuer, aud: clientId, iat, exp: iat + 86_400, ...claims })
      .setProtectedHeader({ alg: "ES256", kid: signer.kid })
      .sign(key);
  };

  function createProvider(): Provider {
    const created = new Provider(issuer, {
      adapter: createAdapter,
      clients: [
        {
          client_id: clientId,
          client_secret: clientSecret,
          redirect_uris: registries.map((origin) => `${origin}/c/oidc/callback`),
          post_logout_redirect_uris: registries.map((origin) => `${origin}/sign-in`),
          grant_types: ["authorization_code", "refresh_token"],
          id_token_signed_response_alg: "ES256",
        },
      ],
      jwks: { keys: [{ ...signer.key.export({ format: "jwk" }), kid: signer.kid }] },
      cookies: { keys: ["cookie key of the test provider"] },
      claims: {
        email: ["email", "email_verified"],
        profile: ["name", "preferred_username"],
        groups: ["groups", "realm_access"],
      },
      findAccount(_context, sub) {
        const claims = self.accounts.get(sub);
        return claims && { accountId: sub, claims: () => ({ ...claims, sub }) };
      },
      pkce: { required: () => true },
      rotateRefreshToken: true,
      ttl: Object.fromEntries(
        ["AccessToken", "IdToken", "RefreshToken", "Grant", "Session", "Interaction"].map(
          (name) => [name, name === "IdToken" ? 172_800 : 3600],
        ),
      ),
      // The default pages load fonts from the internet.
      renderError(context, out) {
        context.body = out;
      },
      features: {
        devInteractions: { enabled: false },
        rpInitiatedLogout: {
          logoutSource(context, form) {
            const button = `<button form="op.logoutForm" name="logout" value="yes">Leave</button>`;
            context.body = page(form + button);
          },
        },
      },
    });
    created.use(async (context, next) => {
      if (context.path === "/token") await self.tokenGate;
      await next();
      if (context.path.startsWith("/.well-known/"))
        Object.assign(Object(context.body), self.discovery);
      const body = context.body as { id_token?: string } | undefined;
      if (self.omitsIdToken) delete body?.id_token;
      const { alteredClaims, usesUnknownKey } = self;
      if (body?.id_token === undefined || (alteredClaims === null && !usesUnknownKey)) return;
      const payload = Buffer.from(body.id_token.split(".")[1] ?? "", "base64url").toString();
      const { key } = usesUnknownKey ? newKey() : signer;
      body.id_token = await signWith(key, { ...JSON.parse(payload), ...alteredClaims });
    });
    return created;
  }

  let provider = createProvider();
  const self: TestProvider = {
    issuer,
    accounts: new Map(),
    requests: [],
    downPaths: null,
    tokenGate: null,
    discovery: {},
    alteredClaims: null,
    usesUnknownKey: false,
    rotateKey() {
      signer = newKey();
      // Grants survive, because all instances share one storage.
      provider = createProvider();
    },
    revokeLatestGrant() {
      storage.delete([...storage.keys()].findLast((key) => key.startsWith("Grant ")) ?? "");
    },
    sign: (claims) => signWith(signer.key, claims),
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return self;
}

function page(body: string): string {
  return `<!doctype html><title>Provider</title><link rel="icon" href="data:,">${body}`;
}

/** The sign-in page asks only for the subject. An empty one cancels the sign-in. */
async function interact(
  provider: Provider,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const accountId = new URL(request.url ?? "", provider.issuer).searchParams.get("account");
  if (accountId === null) {
    response.writeHead(200, { "Content-Type": "text/html" });
    response.end(
      page(`<form><input name="account" aria-label="Account"><button>Continue</button>`),
    );
    return;
  }
  if (accountId === "") {
    return provider.interactionFinished(request, response, { error: "access_denied" });
  }
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId, clientId });
  grant.addOIDCScope(String(params["scope"]));
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
}
