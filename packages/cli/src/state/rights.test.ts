// `sampan apply` and `sampan export` for callers who are not system administrators.

import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { pushImage, type Sampan, startAdminSession } from "../testing/admin-session.ts";
import { startEndpoint } from "../testing/endpoint.ts";
import { password } from "../testing/running-server.ts";

const secret = "First-secret-1";
const unchanged = /^no changes\n$/;

async function start(context: TestContext) {
  const { sampan } = await startAdminSession(context, { SAMPAN_WEBHOOK_ALLOW: "127.0.0.0/8" });
  const endpoint = `http://${await startEndpoint(context)}`;
  const robot = "duration: never, secret: {env: SECRET}";
  const input = `settings: {robot_name_prefix: bot_, storage_per_project: 5GB}
users:
  - {name: alice, email: alice@example.com, password: {env: SECRET}}
  - {name: bob, email: bob@example.com}
groups: [{name: qa}, {name: devs, dn: "cn=devs,dc=example"}]
registries: [{name: hub, url: "${endpoint}"}]
scanners: [{name: acme, url: "${endpoint}"}]
default_scanner: acme
projects:
  - {name: secret}
  - {name: cache, proxy_cache: hub, members: [{user: alice, role: guest}], immutability: []}
  - name: shop
    quota: 1GB
    members: [{user: alice, role: admin}, {group: devs, role: guest}]
    immutability: [{tags: v*}]
robots:
  - {name: labeller, ${robot}, projects: {shop: [project:read, label:list, label:create, label:delete]}}
  - name: maker
    duration: never
    secret: {env: SECRET}
    permissions: [project:create, quota:list, quota:update, robot:list]
    projects: {"*": [project:read, label:list, label:create, robot:list, robot:create]}`;
  await sampan("apply -f -", /applied/, { input, environment: { SECRET: secret } });
  const as =
    (user: string): Sampan =>
    (line, expected, options) =>
      sampan(`${line} --user ${user}`, expected, {
        ...options,
        environment: { SAMPAN_PASSWORD: secret },
      });
  return { sampan, as, endpoint };
}

test("a project's administrator exports, applies and prunes its own projects", async (context) => {
  const { sampan, as, endpoint } = await start(context);
  const alice = as("alice");
  const exported = await alice("export --json", /"proxy_cache": "hub"/);
  deepEqual(Object.keys(JSON.parse(exported)), ["version", "partial", "projects"]);
  doesNotMatch(exported, /library|secret/);
  await alice("apply -f - --prune", unchanged, { input: exported });

  const input = `projects:
  - {name: own, members: [{user: alice, role: admin}], labels: [{name: a}]}
  - name: shop
    public: true
    scanner: Sampan
    metadata: {auto_scan: true}
    members: [{user: bob, role: developer}, {group: qa, role: guest}]
    robots: [{name: ci, permissions: repository:push}]
    retention: {rules: [{last_pushed: 3}]}
    webhooks: [{name: hook, events: push_artifact, targets: [{url: "${endpoint}"}]}]
    preheat: [{name: web}]`;
  await alice("apply -f - --prune --yes", /delete member shop\/group:cn=devs/, { input });
  await alice("apply -f - --prune", unchanged, { input });
  await sampan("export", /name: cache.*name: library.*name: secret.*quota: 1GB\s+scanner: Sampan/s);

  const before = await sampan("export");
  for (const [text, expected] of [
    [
      "projects: [{name: new}, {name: secret}]",
      /project secret: it exists, and you have no access/,
    ],
    [
      "projects: [{name: new}]\nusers: [{name: x, email: x@example.com}]",
      /line 2: user x: you have no permission to read/,
    ],
    [
      "projects: [{name: new}]\nlabels: [{name: a}]",
      /line 2: label a: .*system permission label:create/,
    ],
    ["projects: [{name: shop, quota: 2GB}]", /quota shop: .*system permission quota:/],
    ["projects: [{name: cache, labels: [{name: a}]}]", /label:create in project cache/],
    ["projects: [{name: new, proxy_cache: hub}]", /system permission project:create/],
    ["overrides: [{name: shop}]", /override shop: you have no permission to read/],
    ["settings: {self_registration: true}", /settings: you have no permission to read/],
  ] as const) {
    await alice("apply -f -", expected, { input: text, code: 2 });
  }
  equal(await sampan("export"), before);

  await sampan("apply -f -", /applied 1/, {
    input: "settings: {public_project_restriction: adminonly, anonymous_access: false}",
  });
  const own = (fields: string) => ({ input: `projects: [{name: own, ${fields}}]` });
  await alice("apply -f -", /system permission project:create/, {
    ...own("public: true"),
    code: 2,
  });
  await sampan("apply -f -", /both public and internal/, {
    ...own("public: true, internal: true"),
    code: 2,
  });
  await alice("apply -f -", /applied 1/, own("internal: true"));
  await sampan("export", /anonymous_access: false.*name: own\s+internal: true/s);
  doesNotMatch(await as("bot_labeller")("export"), /name: own/);
  await alice("apply -f -", /applied 1/, own("internal: false"));
  await sampan("project show own", /access +private/);

  const leaves =
    "projects: [{name: own, members: [{user: alice, role: guest}], labels: [{name: b}]}]";
  await alice("apply -f -", /applied 2/, { input: leaves });
});

test("a robot changes what it may, and prunes nothing that it cannot read", async (context) => {
  const { sampan, as } = await start(context);
  const [labeller, maker] = [as("bot_labeller"), as("bot_maker")];
  const input = "users: []\nprojects: [{name: shop, labels: [{name: a}]}]";
  await labeller(
    "apply -f - --prune --json",
    /"applied": 1,.*cannot read them: users.*immutability/s,
    { input },
  );
  await sampan("tag immutable list shop", /v\*/);
  const opened = { input: "projects: [{name: shop, public: true}]" };
  await labeller("apply -f - --dry-run --json", /you need the permission project:update/, opened);
  await labeller("apply -f -", /project:update in project shop\n.*nothing/, { ...opened, code: 2 });

  const made = "projects: [{name: new, quota: 2GB, robots: [{name: ci, permissions: label:list}]}]";
  await maker("apply -f -", /repository:push, which you do not have/, {
    input: made.replace("label:list", "repository:push"),
    code: 2,
  });
  await maker("apply -f -", /applied 3/, { input: made });
  await maker("apply -f -", /applied 1/, { input: "overrides: [{name: new}]" });
  const exported = await maker("export", /name: labeller/);
  await maker("apply -f - --prune", unchanged, { input: exported });
});

test("pruning with a partial export leaves what its author could not see", async (context) => {
  const { sampan, as } = await start(context);
  await sampan("apply -f -", /applied/, {
    input: `projects:
  - {name: cache, quota: unlimited, robots: [{name: ci, permissions: repository:pull}]}
  - name: shop
    labels: [{name: old}]
    metadata: {auto_scan: true}
    cve_allowlist: {cves: [CVE-2024-1234]}
    retention: {rules: [{last_pushed: 3}]}`,
  });
  for (const author of ["alice", "bot_maker"]) {
    await sampan("apply -f - --prune --yes", unchanged, { input: await as(author)("export") });
  }
  const input = await as("bot_labeller")("export");
  await as("alice")("apply -f - --prune --yes", unchanged, { input });
  await sampan("apply -f - --prune --yes --json", /"applied": 0,.*partial export/s, { input });
  await sampan("apply -f - --prune", /delete \w* ?label shop\/old\napplied 2/, {
    input: input.replace("name: old", "name: new"),
  });
  for (const mark of ["true", "{projects: 1}", "{}"]) {
    await sampan("apply -f - --prune", /partial/, {
      input: `partial: ${mark}\nprojects: []`,
      code: 2,
    });
  }
});

test("a user's project keeps its shared name when an export is applied", async (context) => {
  const { sampan, as } = await start(context);
  await sampan("config set storage_per_project unlimited");
  await as("alice")("project create vendor");
  const input = await as("alice")("export", /name: vendor\s+shared_name: true/);
  for (const caller of [as("alice"), sampan]) {
    await sampan("project delete vendor --yes");
    await caller("apply -f -", /applied/, { input });
    await sampan("export", /name: vendor\s+shared_name: true/);
  }
  const secretProject = { input: "projects: [{name: secret, shared_name: true}]" };
  for (const expected of [/applied/, unchanged])
    await sampan("apply -f -", expected, secretProject);
});

test("a rebuilt registry keeps reserved hosts and the issuers of groups", async (context) => {
  const old = await startAdminSession(context);
  const { sampan } = await startAdminSession(context);
  await old.sampan("apply -f -", /applied/, {
    input: `groups: [{name: qa, issuer: "https://old.example"}]
registries: [{name: up, url: "http://${await startEndpoint(context)}"}]
projects:
  - {name: live, proxy_cache: up, mirror_host: live.example}
  - {name: former, proxy_cache: up, mirror_host: former.example}
  - {name: shop, members: [{group: qa, role: admin}]}`,
  });
  await old.sampan("project delete former --yes");
  const input = await old.sampan("export", /old\.example.*reserved_hosts: \[former\.example\]/s);
  for (const expected of [/applied/, unchanged]) await sampan("apply -f -", expected, { input });
  equal(await sampan("export"), input);
  await sampan("apply -f - --prune", unchanged, {
    input: "groups: [{name: qa}]\nreserved_hosts: []",
  });
  await old.sampan("apply -f -", /applied 2/, {
    input: "projects: [{name: live, mirror_host: former.example}]\nreserved_hosts: [live.example]",
  });

  await sampan("group adopt qa");
  await sampan("project release former.example");
  doesNotMatch(await sampan("export"), /old\.example|former\.example/);
  await sampan("apply -f -", /applied 2/, { input });
  equal(await sampan("export"), input);
});

test("a rebuilt registry keeps the names of deleted projects and former members", async (context) => {
  const old = await startAdminSession(context);
  const { sampan } = await startAdminSession(context);
  await old.sampan("apply -f -", /applied/, {
    input: `registries: [{name: up, url: "http://${await startEndpoint(context)}"}]
projects:
  - {name: cache, proxy_cache: up}
  - {name: gone}
  - {name: left}
  - {name: all, virtual_members: [gone, left, library]}`,
  });
  await old.sampan("apply -f -", /applied/, {
    input: "projects: [{name: all, virtual_members: [gone, library]}]",
  });
  for (const name of ["cache", "gone"]) await old.sampan(`project delete ${name} --yes`);
  const input = await old.sampan("export --json");
  deepEqual(JSON.parse(input).reserved_names, {
    deleted: ["gone"],
    members: ["all/gone", "all/left"],
    local: ["gone"],
    routed: ["cache"],
  });
  for (const expected of [/applied/, unchanged]) await sampan("apply -f -", expected, { input });
  await sampan("apply -f - --prune", unchanged, { input: "reserved_names: {}" });
  equal(await sampan("export --json"), input);
  await sampan("apply -f -", /applied/, { input: "reserved_names: {deleted: library/app}" });
  for (const name of ["library/app", "all/gone", "all/left", "gone", "cache"])
    await sampan(`project release ${name}`);
  doesNotMatch(await sampan("export"), /reserved_names/);
  await sampan("apply -f -", /VIRTUAL/, { input: "reserved_names: {members: all}", code: 2 });
});

test("no upstream answers for deleted names in a rebuilt registry", async (context) => {
  const old = await startAdminSession(context);
  const { sampan, url } = await startAdminSession(context);
  await old.sampan("apply -f -", /applied/, {
    input: `registries: [{name: up, url: "${old.url}"}]
projects:
  - {name: first, proxy_cache: up}
  - {name: second, proxy_cache: up}
  - {name: team}
  - {name: all, virtual_members: [team, second]}
  - {name: caches, virtual_members: [first, second]}`,
  });
  for (const name of ["library/app", "library/other", "team/library/app"])
    await pushImage(old.url, name, "v1");
  await old.sampan("repo delete team/library/app --yes");
  await old.sampan("project delete first --yes");
  const input = await old.sampan("export");
  await old.sampan("apply -f -", unchanged, { input });
  await sampan("apply -f -", /applied/, { input });
  const headers = { authorization: `Basic ${btoa(`admin:${password}`)}` };
  const pull = async (name: string) =>
    (await fetch(`${url}/v2/${name}/manifests/v1`, { method: "HEAD", headers })).status;
  equal(await pull("all/library/other"), 200);
  equal(await pull("all/library/app"), 404);
  equal(await pull("caches/library/other"), 404);

  await sampan("apply -f -", unchanged, { input: "reserved_names: {local: [first, library]}" });
  await sampan("project create first");
  await sampan("apply -f -", unchanged, { input });
  await sampan("project release team/library/app");
  equal(await pull("all/library/app"), 200);
  await sampan("apply -f -", unchanged, { input: "reserved_names: {local: team}" });
});
