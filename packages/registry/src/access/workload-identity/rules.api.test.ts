import { deepEqual, equal, match, ok } from "node:assert/strict";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { repository } from "../../base/meta/testing/meta-world.ts";
import { type Api, check, codeOf } from "../api/testing/api-world.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";
import { createRuleMatcher } from "./rule-matcher.ts";
import { listRules, rulesPerRobotMax } from "./rules.store.ts";
import { startIssuer, testAudience } from "./testing/issuer.ts";

const job = { sub: "repo:acme/shop:ref:refs/heads/main" };
const rule = { audience: testAudience, claims: { sub: ["repo:acme/shop:*"] } };
const access = ["repository:pull", "repository:list", "robot:create"].map((text) => {
  const [resource, action] = text.split(":");
  return { resource, action };
});
const robotBody = {
  name: "ci",
  level: "project",
  permissions: [{ kind: "project", namespace: "team", access }],
};

/** Creates the robot `team+ci`. */
async function createRobot({ call, auth }: Api) {
  const { id, secret } = (await call("POST /api/v2.0/robots", { body: robotBody })).json;
  const path = `/api/v2.0/robots/${id}`;
  return {
    id: id as number,
    secret: secret as string,
    path,
    rules: `${path}/workload-identities`,
    login: (token: string, name = "robot$team+ci") =>
      call("GET /service/token?scope=repository:team/app:pull", {
        authorization: basic(name, token),
      }),
    async mayPull(authorization: string): Promise<boolean> {
      const need = { repository: repository("team/app"), actions: ["pull"] } as const;
      const caller = { authorization, clientAddress: null, origin: "" };
      return (await auth.check(caller, { type: "repository", ...need })).ok;
    },
  };
}

check("a job's token has the robot's permissions until it expires", async (api) => {
  await using issuer = await startIssuer(api.env.clock.now);
  const robot = await createRobot(api);
  const token = await issuer.sign(job);
  equal((await robot.login(token)).status, 401);
  await api.call(`PUT ${robot.rules}/main`, { body: { ...rule, issuer: `${issuer.url}/` } });
  const issued = (await robot.login(token)).json;
  ok(issued.expires_in <= 300, "the registry token does not outlive the job's token");
  const authorization = basic("robot$team+ci", `${token}\n`);
  const logins = [authorization, `Bearer ${issued.token}`];
  deepEqual(await Promise.all(logins.map(robot.mayPull)), [true, true]);
  const asJob = (what: string, body?: object) => api.call(what, { authorization, body });
  equal((await asJob("GET /api/v2.0/projects/team/repositories")).status, 200);
  equal((await asJob("GET /api/v2.0/projects/team/members")).status, 403);
  const lasting = await asJob("POST /api/v2.0/robots", { ...robotBody, name: "x", duration: 1 });
  match(lasting.text, /would outlive/);

  api.pass(300_000);
  deepEqual(await Promise.all(logins.map(robot.mayPull)), [false, false]);
  match((await robot.login(token)).text, /OIDC token has expired/);
  equal((await robot.login(robot.secret)).status, 200);
  ok(!api.lines.some((line) => line.includes(token)));
});

check("a job's token cannot create a user or set a password", async (api) => {
  await using issuer = await startIssuer(api.env.clock.now);
  const rights = ["create", "update"].map((action) => ({ resource: "user", action }));
  const permissions = [{ kind: "system", namespace: "/", access: rights }];
  const robot = { name: "accounts", level: "system", permissions };
  const { id, secret } = (await api.call("POST /api/v2.0/robots", { body: robot })).json;
  const body = { ...rule, issuer: issuer.url };
  await api.call(`PUT /api/v2.0/robots/${id}/workload-identities/main`, { body });
  const bob = await api.addUser("bob");
  const password = "Another-123";
  const statuses = async (credential: string) => {
    const authorization = basic("robot$accounts", credential);
    const eve = { username: "eve", email: "eve@example.com", realname: "Eve", password };
    const created = await api.call("POST /api/v2.0/users", { authorization, body: eve });
    const change = { authorization, body: { new_password: password } };
    const changed = await api.call(`PUT /api/v2.0/users/${bob.id}/password`, change);
    return [created.status, changed.status];
  };
  deepEqual(await statuses(await issuer.sign(job)), [403, 403]);
  deepEqual(await statuses(secret), [201, 200]);
});

check("access ends when the rule changes or goes, or the robot does", async (api) => {
  await using issuer = await startIssuer(api.env.clock.now);
  const robot = await createRobot(api);
  const token = await issuer.sign(job);
  const body = { ...rule, issuer: issuer.url };
  const update = (disable: boolean) =>
    api.call(`PUT ${robot.path}`, { body: { ...robotBody, name: "robot$team+ci", disable } });
  const changes = [
    () => api.call(`PUT ${robot.rules}/main`, { body: { ...body, audience: "other" } }),
    () => api.call(`DELETE ${robot.rules}/main`),
    () => update(true),
    () => api.call(`DELETE ${robot.path}`),
  ];
  for (const change of changes) {
    await update(false);
    await api.call(`PUT ${robot.rules}/main`, { body });
    const bearer = `Bearer ${(await robot.login(token)).json.token}`;
    equal(await robot.mayPull(bearer), true);
    equal((await change()).status, 200);
    api.pass(revalidateMs);
    equal(await robot.mayPull(bearer), false, String(change));
    equal((await robot.login(token)).status, 401, String(change));
  }
  deepEqual(await withSnapshot(api.store, (reader) => listRules(reader, robot.id)), []);
});

check(
  "other tokens are refused, and an issuer that no rule names is not contacted",
  async (api) => {
    await using issuer = await startIssuer(api.env.clock.now);
    await using stranger = await startIssuer(api.env.clock.now);
    const robot = await createRobot(api);
    await api.call(`PUT ${robot.rules}/main`, { body: { ...rule, issuer: issuer.url } });
    const payload = (await issuer.sign(job)).split(".")[1];
    const tokens = [
      await stranger.sign(job),
      await stranger.sign({ ...job, iss: issuer.url }),
      await issuer.sign({ ...job, aud: "https://other.example.com" }),
      await issuer.sign({ sub: "repo:acme/shop2:ref:refs/heads/main" }),
      await issuer.sign({ ...job, nbf: api.env.clock.now() / 1000 + 200 }),
      `${Buffer.from('{"alg":"none"}').toString("base64url")}.${payload}.`,
    ];
    const unknownRobot = await robot.login(await issuer.sign(job), "robot$team+other");
    match(unknownRobot.text, /no workload identity rule/);
    for (const token of tokens) {
      const { status, text } = await robot.login(token);
      deepEqual([status, text], [401, unknownRobot.text]);
    }
    match((await robot.login(await issuer.sign({ ...job, exp: undefined }))).text, /no expiry/);
    match((await robot.login(`eyJ${"a".repeat(130)}.b.c`)).text, /malformed/);
    deepEqual(stranger.requests, []);
    ok(api.lines.some((line) => line.includes("rule main: the claim aud does not match")));

    await issuer.rotateKey();
    api.pass(10_000);
    equal((await robot.login(await issuer.sign(job))).status, 200);
    await issuer[Symbol.asyncDispose]();
    api.pass(2 * 60 * 60_000);
    const outage = await robot.login(await issuer.sign(job));
    deepEqual([outage.status, /cannot get the keys/.test(outage.text)], [503, true]);
  },
);

check("a project administrator cannot name a private address, but can paste keys", async (api) => {
  await using issuer = await startIssuer(api.env.clock.now);
  const robot = await createRobot(api);
  const ann = await api.addUser("ann", "projectAdmin");
  const body = { ...rule, issuer: issuer.url };
  const refused = await api.call(`PUT ${robot.rules}/main`, { ...ann, body });
  match(refused.text, /has a private address/);
  const pasted = { ...ann, body: { ...body, jwks: issuer.keySet() } };
  equal((await api.call(`PUT ${robot.rules}/main`, pasted)).json.private_addresses, false);
  equal((await robot.login(await issuer.sign(job))).status, 200);

  // A name is checked again when it has been resolved.
  const [saved] = await withSnapshot(api.store, (reader) => listRules(reader, robot.id));
  ok(saved !== undefined);
  const named = issuer.url.replace("127.0.0.1", "localhost");
  const token = await issuer.sign({ ...job, iss: named });
  const found = await createRuleMatcher(api.env)(token, [
    { ...saved, issuer: named, keySet: null },
  ]);
  equal(found.ok || found.error.code, "issuer-unavailable");
  deepEqual(issuer.requests, []);
});

check("a bad rule is refused with the reason, and a robot's rules are limited", async (api) => {
  const robot = await createRobot(api);
  const good = { ...rule, issuer: "https://ci.example.com" };
  const rows: [change: object, reason: RegExp][] = [
    [{ claims: { ref: ["main"] } }, /other users of https:\/\/ci.example.com could/],
    [{ claims: { sub: [] } }, /must not be empty/],
    [{ claims: { "my sub": ["x"] } }, /not the name of a claim/],
    [{ subject: "x" }, /unknown field "subject"/],
    [{ audience: "*" }, /exact aud claim/],
    [{ issuer: "http://ci.example.com" }, /must use https/],
    [{ issuer: `${good.issuer}/.well-known/openid-configuration` }, /must be the iss claim/],
    [{ jwks: { keys: [{ kty: "oct", k: "c2VjcmV0" }] } }, /key 1 of the key set is a secret/],
    [{ jwks: { keys: [{ kty: "EC" }] } }, /not an RSA, EC or Ed25519 public key/],
  ];
  for (const [change, reason] of rows) {
    const answer = await api.call(`PUT ${robot.rules}/main`, { body: { ...good, ...change } });
    equal(codeOf(answer), "400 BAD_REQUEST");
    match(answer.json.errors[0].message, reason);
  }
  for (let index = 0; index <= rulesPerRobotMax; index++) {
    const { status } = await api.call(`PUT ${robot.rules}/rule-${index}`, { body: good });
    equal(status, index < rulesPerRobotMax ? 200 : 400);
  }
  const [first] = (await api.call(`GET ${robot.rules}`)).json;
  equal((await api.call(`PUT ${robot.rules}/${first.name}`, { body: first })).status, 200);
  equal(codeOf(await api.call(`DELETE ${robot.rules}/absent`)), "404 NOT_FOUND");
  await api.call("DELETE /api/v2.0/projects/team");
  deepEqual(await withSnapshot(api.store, (reader) => listRules(reader, robot.id)), []);
});
