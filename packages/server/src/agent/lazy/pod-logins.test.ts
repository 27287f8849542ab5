import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { findPodLogins, type Kubelet, loginsIn } from "./pod-logins.ts";

const secretFor = (pattern: string) => ({
  data: {
    ".dockerconfigjson": btoa(JSON.stringify({ auths: { [pattern]: { auth: btoa("ci:a:b") } } })),
  },
});

test("a login is used only for the repositories that its entry names", () => {
  const cases = [
    ["https://r.test/v2/", "r.test/team/app", 1],
    ["https://index.docker.io/v1/", "docker.io/team/app", 1],
    ["*.test:5000/team", "r.test:5000/team/app", 1],
    ["r.test", "r.test:5000/team/app", 0],
    ["r.test", "r.test.example/team/app", 0],
    ["*.test", "a.r.test/team/app", 0],
    ["app*-eu.test", "app1-eu.test/app", 1],
    ["app*p.test", "app.test/app", 0],
    ["r.test/other", "r.test/team/app", 0],
  ] as const;
  for (const [pattern, repository, count] of cases) {
    equal(loginsIn(secretFor(pattern), repository).length, count, `${pattern} for ${repository}`);
  }
  deepEqual(loginsIn({ data: { ".dockerconfigjson": btoa("{") } }, "r.test/app"), []);
});

async function startApi(context: TestContext) {
  const resources: Record<string, object> = {
    "/api/v1/namespaces/n/pods/p": {
      metadata: { name: "p", uid: "1" },
      spec: { serviceAccountName: "a", imagePullSecrets: [{ name: "gone" }, { name: "s" }] },
    },
    "/api/v1/namespaces/n/serviceaccounts/a": {
      metadata: { annotations: { role: "r", other: "o" } },
    },
    "/api/v1/namespaces/n/secrets/s": secretFor("r.test"),
  };
  const api = createServer(async (request, response) => {
    const { headers, url = "" } = request;
    if (headers.authorization !== "Bearer good") response.writeHead(401).end();
    else if (url.endsWith("/serviceaccounts/a/token")) {
      const { audiences, boundObjectRef } = JSON.parse(await text(request)).spec;
      response
        .writeHead(201)
        .end(JSON.stringify({ status: { token: `${audiences} ${boundObjectRef.uid}` } }));
    } else response.writeHead(url in resources ? 200 : 404).end(JSON.stringify(resources[url]));
  });
  await once(api.listen(0, "127.0.0.1"), "listening");
  context.after(() => api.close());
  const folder = await mkdtemp(join(tmpdir(), "sampan-kubeconfig-"));
  context.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "token"), "good\n");
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const readAs = async (
    user: object | null,
    kubelet: Partial<Kubelet> = {},
    repository = "r.test/app",
  ) => {
    const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
    const file = {
      "current-context": "a",
      contexts: [{ name: "a", context: { cluster: "b", user: "c" } }],
      clusters: [{ name: "b", cluster: { server } }],
      users: [{ name: "c", user }],
    };
    await writeFile(join(folder, "config"), JSON.stringify(file));
    return await findPodLogins(
      env,
      { kubeconfig: join(folder, "config"), dockerConfigs: [], providers: null, ...kubelet },
      { namespace: "n", name: "p" },
      repository,
    );
  };
  return { folder, readAs };
}

test("the kubeconfig may have a token, a token file or a plugin", async (context) => {
  const { readAs } = await startApi(context);
  const exec = { command: "echo", args: ['{"status":{"token":"good"}}'] };
  for (const user of [{ token: "good" }, { tokenFile: "token" }, { exec }]) {
    deepEqual(await readAs(user), [{ username: "ci", password: "a:b" }]);
  }
  await rejects(readAs({ token: "bad" }), /did not return n\/pods\/p: HTTP 401/);
  const failing = { command: "false", args: ["--secret=s"] };
  await rejects(readAs({ exec: failing }), /config: false failed with 1$/);
  await rejects(readAs(null), /cannot use .*config: its current context has no server or no user/);
});

test("the node's Docker configuration and its credential providers also give logins", async (context) => {
  const { folder, readAs } = await startApi(context);
  const login = { username: "node", password: "p" };
  await writeFile(join(folder, "docker"), JSON.stringify({ auths: { "node.test": login } }));
  const script = `printf '{"auth":{"*.test":{"username":"%s","password":"%s"}}}' $N $(base64 | tr -d '\\n')`;
  const echo = {
    name: "sh",
    apiVersion: "v1",
    args: ["-c", script],
    env: [{ name: "N", value: "cloud" }],
  };
  const tokenAttributes = {
    serviceAccountTokenAudience: "sts",
    requiredServiceAccountAnnotationKeys: ["role"],
  };
  const providers = [
    { name: "missing", matchImages: ["*.test"] },
    { ...echo, matchImages: ["cloud.test"], tokenAttributes },
  ];
  await writeFile(join(folder, "providers.json"), JSON.stringify({ providers }));
  const kubelet = {
    dockerConfigs: [join(folder, "missing"), join(folder, "docker")],
    providers: { config: folder, programs: "/bin" },
  };
  const find = (repository: string) => readAs({ token: "good" }, kubelet, repository);

  deepEqual(await find("node.test/app"), [login]);
  deepEqual(await readAs({ token: "bad" }, kubelet, "node.test/app"), [login]);
  deepEqual(await find("r.example/app"), []);
  await rejects(find("other.test/app"), /cannot use a credential provider: missing: .*ENOENT/);
  const [provided] = await find("cloud.test/app");
  equal(provided?.username, "cloud");
  deepEqual(JSON.parse(atob(provided.password)), {
    apiVersion: "v1",
    kind: "CredentialProviderRequest",
    image: "cloud.test/app",
    serviceAccountToken: "sts 1",
    serviceAccountAnnotations: { role: "r" },
  });
});
