// A token issuer on a loopback port, like that of a CI service: it has a discovery document and a
// key set, and signs any claims. For tests.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { exportJWK, generateKeyPair, SignJWT } from "jose";

export interface TestIssuer extends AsyncDisposable {
  readonly url: string;
  /** The paths of all requests so far. */
  readonly requests: readonly string[];
  keySet(): { readonly keys: readonly object[] };
  /** By default the token is from this issuer, for `testAudience`, and lasts five minutes. */
  sign(claims: object): Promise<string>;
  rotateKey(): Promise<void>;
}

export const testAudience = "https://registry.example.com";

export async function startIssuer(now: () => number): Promise<TestIssuer> {
  let key = await generateKey("1");
  const requests: string[] = [];
  const keySet = () => ({ keys: [key.jwk] });
  const server = createServer((request, response) => {
    requests.push(request.url ?? "");
    const body = request.url === "/keys" ? keySet() : { issuer: url, jwks_uri: `${url}/keys` };
    response.setHeader("Content-Type", "application/json").end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url,
    requests,
    keySet,
    sign: (claims) =>
      new SignJWT({ iss: url, aud: testAudience, exp: Math.floor(now() / 1000) + 300, ...claims })
        .setProtectedHeader({ alg: "ES256", kid: key.jwk.kid })
        .sign(key.privateKey),
    async rotateKey() {
      key = await generateKey(`${key.jwk.kid}1`);
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function generateKey(kid: string) {
  const { privateKey, publicKey } = await generateKeyPair("ES256");
  return { privateKey, jwk: { ...(await exportJWK(publicKey)), kid } };
}
