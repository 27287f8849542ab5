import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createIssuers, issuerLimits } from "./issuers.ts";
import { clientId, startProvider } from "./testing/provider.ts";

test("unknown keys cause few requests, and cached keys outlast a short outage", async (t) => {
  const node = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  let nowMs = 0;
  const issuers = createIssuers({ clock: { ...node.clock, monotonic: () => nowMs } });
  const provider = await startProvider("http://127.0.0.1");
  t.after(() => provider.close().then(issuers.close));
  const verify = async (token: string) => {
    const verified = await issuers.verify(token, { issuer: provider.issuer, audience: clientId });
    return verified.ok ? verified.value.sub : verified.error.code;
  };
  const withdrawn = await provider.sign({ sub: "ann" });
  provider.rotateKey();
  const token = await provider.sign({ sub: "ann" });
  deepEqual(await Promise.all([token, withdrawn].map(verify)), ["ann", "invalid"]);
  equal(await verify(withdrawn), "invalid");
  deepEqual(provider.requests, ["/.well-known/openid-configuration", "/jwks"]);

  const unsigned = `${Buffer.from('{"alg":"none"}').toString("base64url")}.${token.split(".")[1]}.`;
  equal(await verify(unsigned), "invalid");
  provider.downPaths = /^/;
  nowMs = issuerLimits.staleMs - 1;
  equal(await verify(token), "ann");
  nowMs = issuerLimits.staleMs;
  equal(await verify(token), "unavailable");
});
