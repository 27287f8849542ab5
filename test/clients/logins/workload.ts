// podman logs in as a robot with a token of a real OpenID Connect provider, as a CI job does.

import { equal } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { podman } from "../registry/podman.ts";

export const workload: Client = {
  name: "workload",
  group: "logins",
  needs: podman.needs,
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

const audience = "https://registry.example.com";
const jobSecret = "a secret of the platform";

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { host, username, password, publicProject: project } = bench.registry;
  const issuer = await startIssuer(bench);
  const environment = await containersEnvironment(bench);
  const call = (...args: string[]) => run("podman", args, { environment });
  const refused = (...args: string[]) =>
    expectRefusal("podman", args, { environment, says: /unauthorized|invalid username/i });
  bench.atEnd(async () => void (await call("system", "reset", "--force")));
  const api = async (method: string, path: string, body?: object) => {
    const response = await fetch(`http://${host}/api/v2.0${path}`, {
      method,
      headers: {
        Authorization: `Basic ${btoa(`${username}:${password}`)}`,
        ...(body && { "Content-Type": "application/json" }),
      },
      body: JSON.stringify(body),
    });
    equal(response.ok, true, `${method} ${path}: ${response.status}`);
    return response.text();
  };
  const access = ["pull", "push"].map((action) => ({ resource: "repository", action }));
  const permissions = [{ kind: "project", namespace: project, access }];
  const robot = JSON.parse(
    await api("POST", "/robots", { name: "job", level: "project", permissions }),
  );
  const rule = `/robots/${robot.id}/workload-identities/shop`;
  await api("PUT", rule, { issuer, audience, claims: { sub: ["shop-*"] } });
  const login = (token: string) => ["login", "-u", robot.name, "-p", token, host];
  const image = `${host}/${project}/workload`;
  let id = "";
  return [
    {
      name: "lets podman push with a job's token",
      async run() {
        await call(...login(await tokenOf(issuer, "shop-release", audience)));
        const layout = await bench.images.small(bench.folder);
        id = (await call("pull", "--quiet", `oci:${layout.path}:${layout.tag}`)).trim();
        await call("push", id, `${image}:1`);
      },
    },
    {
      name: "refuses the token of another job, and one for another audience",
      async run() {
        await refused(...login(await tokenOf(issuer, "stranger", audience)));
        await refused(...login(await tokenOf(issuer, "shop-release", "https://other.example.com")));
      },
    },
    {
      name: "refuses podman's push after the rule is deleted",
      async run() {
        await api("DELETE", rule);
        await refused("push", id, `${image}:2`);
      },
    },
  ];
}

/** Starts a provider that gives each job a JWT with the job's name as its subject. */
async function startIssuer(bench: Bench): Promise<string> {
  const { default: Provider } = await import("oidc-provider");
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  bench.atEnd(async () => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const provider = new Provider(url, {
    clients: ["shop-release", "stranger"].map((job) => ({
      client_id: job,
      client_secret: jobSecret,
      grant_types: ["client_credentials"],
      response_types: [],
      token_endpoint_auth_method: "client_secret_post",
    })),
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    ttl: { ClientCredentials: 600 },
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: () => ({ scope: "", accessTokenFormat: "jwt" }),
      },
    },
  });
  server.on("request", provider.callback());
  return url;
}

async function tokenOf(issuer: string, job: string, resource: string): Promise<string> {
  const form = {
    grant_type: "client_credentials",
    client_id: job,
    client_secret: jobSecret,
    resource,
  };
  const response = await fetch(`${issuer}/token`, {
    method: "POST",
    body: new URLSearchParams(form),
  });
  equal(response.status, 200);
  return ((await response.json()) as { access_token: string }).access_token;
}
