import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after } from "node:test";
import type { Finding } from "@sampan/env/health";
import { TOTP } from "otpauth";
import { check } from "../../access/api/testing/api-world.ts";
import { createMasterKeys } from "../../base/meta/master-keys.ts";
import { checkMasterKey, protectKeys } from "./startup.ts";

/** Passes for a registry, a scanner and a preheat instance. */
const peer = createServer((_, response) => {
  const capability = {
    consumes_mime_types: [
      "application/vnd.oci.image.manifest.v1+json",
      "application/vnd.docker.distribution.manifest.v2+json",
    ],
    produces_mime_types: ["application/vnd.security.vulnerability.report; version=1.1"],
  };
  response.setHeader("content-type", "application/json");
  response.setHeader("docker-distribution-api-version", "registry/2.0");
  response.end(
    JSON.stringify({
      scanner: { name: "s", vendor: "v", version: "1" },
      capabilities: [capability],
    }),
  );
});
await once(peer.listen(0, "127.0.0.1"), "listening");
after(() => peer.close().closeAllConnections());
const url = `http://127.0.0.1:${(peer.address() as AddressInfo).port}`;

check(
  "after the loss of the master key, each secret is listed until it is entered again",
  async (api) => {
    const { env, store } = api;
    async function send(request: string, body?: object) {
      const answer = await api.call(request, {
        body,
        ...(request.includes("/c/") && { authorization: null }),
      });
      ok(answer.status < 300, `${request}: ${answer.text}`);
      return answer;
    }
    async function remedies(): Promise<string[]> {
      const all: Finding[] = (await send("GET /api/v2.0/system/health?refresh=true")).json.findings;
      return all.flatMap((each) => (each.check === "secret-unreadable" ? each.remedy : [])).sort();
    }
    let file = ["first"];
    const masters = createMasterKeys(async () => file);
    Object.assign(store, { masterKeys: masters });
    await protectKeys(env, { store, masters });

    const setting = { ldap_url: url.replace("http", "ldap"), ldap_search_password: "x" };
    await send("PUT /api/v2.0/configurations", setting);
    const repairs = [() => send("PUT /api/v2.0/configurations", setting)];
    async function create(path: string, body: object, update = body): Promise<void> {
      const { headers } = await send(`POST /api/v2.0/${path}`, body);
      repairs.push(() => send(`PUT ${headers.get("location")}`, update));
    }
    const credential = { access_key: "ann", access_secret: "x" };
    await create(
      "registries",
      { name: "east", type: "docker-registry", url, credential },
      credential,
    );
    await create("scanners", { name: "scan", url, auth: "Bearer", access_credential: "x" });
    const login = { auth_mode: "OAUTH", auth_info: { token: "x" } };
    await create("p2p/preheat/instances", {
      name: "edge",
      vendor: "dragonfly",
      endpoint: url,
      ...login,
    });
    const targets = [{ type: "http", address: `${url}/hook`, auth_header: "x" }];
    const hook = { name: "chat", enabled: false, event_types: ["PUSH_ARTIFACT"], targets };
    await create("projects/library/webhook/policies", hook);
    const user = { principal: "zoe", password: "Password of zoe 1" };
    const account = {
      username: "zoe",
      password: user.password,
      email: "zoe@example.com",
      realname: "Zoe",
    };
    const { headers } = await send("POST /api/v2.0/users", account);
    const { secret } = (await send("POST /c/second-factor/key", user)).json;
    const code = new TOTP({ secret }).generate({ timestamp: env.clock.now() });
    await send("POST /c/second-factor/enable", { ...user, secret, code });
    repairs.push(() => send(`DELETE ${headers.get("location")}/second-factor`));
    await send("POST /api/v2.0/system/keys/sealing/rotate", {});
    deepEqual(await remedies(), []);

    const [lost] = await masters.list();
    file = ["second"];
    ok((await checkMasterKey(env, { store, masters }, lost?.id ?? null)).ok);
    deepEqual(await remedies(), [
      "Run `sampan config set-secret ldap_search_password`.",
      "Run `sampan preheat-instance update edge --auth TYPE`.",
      "Run `sampan registry update east --login USER`.",
      "Run `sampan scanner update scan --auth TYPE`.",
      "Run `sampan second-factor reset zoe`.",
      "Run `sampan webhook update library chat --address URL --auth-header-file FILE`.",
    ]);
    for (const [index, repair] of repairs.entries()) {
      await repair();
      equal((await remedies()).length, repairs.length - index - 1);
    }
  },
);
