import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { loginsIn, readPullSecrets } from "./pull-secrets.ts";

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
    ["r.test/other", "r.test/team/app", 0],
  ] as const;
  for (const [pattern, repository, count] of cases) {
    equal(loginsIn(secretFor(pattern), repository).length, count, `${pattern} for ${repository}`);
  }
  deepEqual(loginsIn({ data: { ".dockerconfigjson": btoa("{") } }, "r.test/app"), []);
});

test("the kubeconfig may have a token, a token file or a plugin", async (context) => {
  const resources: Record<string, object> = {
    "/api/v1/namespaces/n/pods/p": {
      spec: { imagePullSecrets: [{ name: "gone" }, { name: "s" }] },
    },
    "/api/v1/namespaces/n/secrets/s": secretFor("r.test"),
  };
  const api = createServer(({ headers, url = "" }, response) => {
    if (headers.authorization !== "Bearer good") response.writeHead(401).end();
    else response.writeHead(url in resources ? 200 : 404).end(JSON.stringify(resources[url]));
  });
  await once(api.listen(0, "127.0.0.1"), "listening");
  context.after(() => api.close());
  const folder = await mkdtemp(join(tmpdir(), "sampan-kubeconfig-"));
  context.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "token"), "good\n");
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const readAs = async (user: object | null) => {
    const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
    const file = {
      "current-context": "a",
      contexts: [{ name: "a", context: { cluster: "b", user: "c" } }],
      clusters: [{ name: "b", cluster: { server } }],
      users: [{ name: "c", user }],
    };
    await writeFile(join(folder, "config"), JSON.stringify(file));
    return await readPullSecrets(
      env,
      join(folder, "config"),
      { namespace: "n", name: "p" },
      "r.test/app",
    );
  };
  const exec = { command: "echo", args: ['{"status":{"token":"good"}}'] };
  for (const user of [{ token: "good" }, { tokenFile: "token" }, { exec }]) {
    deepEqual(await readAs(user), [{ username: "ci", password: "a:b" }]);
  }
  await rejects(readAs({ token: "bad" }), /did not return n\/pods\/p: HTTP 401/);
  await rejects(readAs(null), /cannot use .*config: its current context has no server or no user/);
});
