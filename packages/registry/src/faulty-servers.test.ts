// The registry's outbound clients, against servers that fail at each step. Replication and the proxy
// cache use the client that `oci/remote` tests in the same way.

import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { checkFaults, hurried } from "@sampan/oci/testing";
import { ScanError } from "@sampan/scanner/model";
import { createIssuers } from "./access/oidc/issuers.ts";
import { createExternalProvider } from "./delivery/preheat/external-provider.ts";
import { post } from "./delivery/webhooks/request.ts";
import { AdapterClient } from "./security/scanners/adapter-client.ts";

const env = hurried(createNodeEnv({ service: "test", log: { level: "error", format: "json" } }));

test("a webhook attempt reports every fault of its target", () =>
  checkFaults({ needs: "headers" }, async (address) => {
    const message = { uuid: "1", contentType: "application/json", body: "{}" };
    const request = {
      ...message,
      address,
      format: "Default" as const,
      skipCertVerify: false,
      authHeader: "",
      secret: "",
    };
    const { signal } = new AbortController();
    const attempt = await post(env, request, { mayReach: (ip) => ip === "127.0.0.1", signal });
    return attempt.outcome === "success";
  }));

test("the client of an external scanner reports every fault", () =>
  checkFaults({ needs: "response", throws: [ScanError] }, async (url) => {
    const client = new AdapterClient(env, { url, auth: "", credential: "", skipCertVerify: false });
    await client.report("1", "application/json", new AbortController().signal).finally(() => {
      client.close();
    });
    return true;
  }));

test("OIDC discovery reports every fault of the issuer", () =>
  checkFaults({ needs: "response" }, async (url) => {
    const issuers = createIssuers(env);
    return (await issuers.discover(url).finally(() => issuers.close())).ok;
  }));

test("an external preheat provider reports every fault", () =>
  checkFaults({ needs: "response", throws: [IoError] }, async (endpoint) => {
    const connection = { endpoint, headers: {}, insecure: false, registryUrl: endpoint };
    const provider = createExternalProvider(env, { ...connection, vendor: "dragonfly" });
    await provider.ping(new AbortController().signal);
    return true;
  }));
