// The requests and output of each verb. nouns.test.ts runs the verbs against a real server.

import { deepEqual, equal, match } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { created, done, type Script, scriptedApi } from "../testing/scripted-api.ts";
import type { TestTerminalOptions } from "../testing/terminal.ts";

interface Expected {
  readonly asked?: readonly string[];
  readonly out?: string | RegExp;
  readonly err?: RegExp;
  readonly code?: number;
}

const project = { project_id: 7, name: "team-a", repo_count: 2, metadata: { public: "false" } };
const base: Script = { "GET /projects/team-a": project };

async function checker(context: TestContext, script: Script) {
  const run = await scriptedApi(context, { ...base, ...script });
  return async (line: string, expected: Expected, options?: TestTerminalOptions) => {
    const { code, out, err, asked } = await run(line.split(" "), options);
    equal(code, expected.code ?? 0, `${line}: ${err}`);
    if (expected.asked !== undefined) deepEqual(asked, expected.asked, line);
    if (typeof expected.out === "string") equal(out, expected.out, line);
    else if (expected.out !== undefined) match(out, expected.out, line);
    if (expected.err !== undefined) match(err, expected.err, line);
  };
}

test("a project is deleted after confirmation, repositories first", async (context) => {
  const repositories = [{ name: "team-a/app" }, { name: "team-a/web/app" }];
  const check = await checker(context, {
    [rulesOfProject]: [{ id: 3, disabled: true }],
    "GET /projects/team-a/repositories?page_size=100": repositories,
    "DELETE /projects/team-a/repositories/app": done,
    "DELETE /projects/team-a/repositories/web%252Fapp": done,
    "DELETE /projects/team-a": done,
  });
  const line = "project delete team-a";
  const first = "GET /projects/team-a";
  const what = /team-a has 2 repositories, whose images will be deleted\./;
  await check(line, { code: 2, asked: [first], err: /deleted\. Pass --yes to confirm/ });
  await check(line, { code: 1, asked: [first], err: what }, { answers: [""] });
  const asked = [
    first,
    rulesOfProject,
    "GET /projects/team-a/repositories?page_size=100",
    "DELETE /projects/team-a/repositories/app",
    "DELETE /projects/team-a/repositories/web%252Fapp",
    "DELETE /projects/team-a",
  ];
  await check(line, { asked, err: what }, { answers: ["yes"] });
  await check(`${line} --yes`, { asked, out: "deleted project team-a\n" });
});

const rulesOfProject = "GET /projects/team-a/immutabletagrules?page_size=100";

test("a project with an immutable tag is left whole", async (context) => {
  const artifacts =
    "GET /projects/team-a/artifacts" +
    "?with_tag=true&with_immutable_status=true&with_accessory=false&page_size=100";
  const script: Script = {
    [artifacts]: [
      { repository_name: "team-a/app", tags: null },
      { repository_name: "team-a/web/app", tags: [{ name: "v1", immutable: true }] },
    ],
  };
  const asked = ["GET /projects/team-a", rulesOfProject, artifacts];
  const line = "project delete team-a --yes";
  const check = await checker(context, { ...script, [rulesOfProject]: [{ id: 3 }, { id: 5 }] });
  const named = /the tag team-a\/web\/app:v1 is immutable by rule 3 or 5, so nothing was deleted/;
  await check(line, { code: 1, asked, err: named });
  const blind = await checker(context, script);
  await blind(line, { code: 1, asked, err: /v1 is immutable, so nothing was deleted/ });
});

test("members are named by people and numbered by the API", async (context) => {
  const members = [
    { id: 3, entity_name: "alice2", entity_type: "u", role_id: 1 },
    { id: 4, entity_name: "alice", entity_type: "u", role_id: 5 },
  ];
  const check = await checker(context, {
    "POST /projects/team-a/members": created,
    "GET /projects/team-a/members?page_size=100": members,
    "GET /projects/team-a/members?entityname=alice&page_size=100": members,
    "GET /projects/team-a/members?entityname=bob&page_size=100": [],
    "PUT /projects/team-a/members/4": done,
    "DELETE /projects/team-a/members/4": done,
  });
  await check("member add team-a alice --role developer", {
    asked: ['POST /projects/team-a/members {"role_id":2,"member_user":{"username":"alice"}}'],
    out: "added alice to team-a as developer\n",
  });
  await check("member list team-a", { out: /^alice +user +limited-guest$/m });
  const found = "GET /projects/team-a/members?entityname=alice&page_size=100";
  await check("member update team-a alice --role admin", {
    asked: [
      found,
      "GET /projects/team-a/members/4",
      'PUT /projects/team-a/members/4 {"role_id":1}',
    ],
  });
  await check("member remove team-a alice", {
    asked: [found, "DELETE /projects/team-a/members/4"],
  });
  await check("member remove team-a bob", { code: 1, err: /bob is not a member of team-a/ });
  await check("member add team-a bob", { code: 2, err: /'--role <ROLE>' not specified/ });
  await check("member add team-a bob --role king", { code: 2, err: /expected admin, maintainer,/ });
});

test("a user's password is generated and shown once, typed twice, or piped in", async (context) => {
  const user = { user_id: 9, username: "alice", sysadmin_flag: false };
  const check = await checker(context, {
    "POST /users": created,
    "GET /users?q=username%3Dalice&page_size=100": [user],
    "PUT /users/9/password": done,
    "PUT /users/9/sysadmin": done,
  });
  const create = "user create alice --email a@example.com";
  const shown = /^created user alice with a password, shown only once: \S{23}\n$/;
  await check(create, { out: shown });
  await check(`${create} -q`, { out: /^\S{23}\n$/ });
  const request = {
    username: "alice",
    email: "a@example.com",
    realname: "alice",
    password: "Passw0rd",
    comment: "",
  };
  const asked = [`POST /users ${JSON.stringify(request)}`];
  await check(create, { asked }, { answers: ["Passw0rd", "Passw0rd"] });
  await check(create, { code: 1, asked: [] }, { answers: ["Passw0rd", "Passw0rt"] });
  const piped = `${create} --new-password-stdin`;
  await check(piped, { asked, out: "created user alice\n" }, { input: "Passw0rd\n" });
  // One's own password comes first.
  await check(`${piped} --password-stdin`, { asked }, { input: "mine\nPassw0rd\n" });
  await check("user password alice --new-password-stdin", { code: 2, err: /contains no password/ });
  await check("user admin grant alice", {
    asked: [
      "GET /users?q=username%3Dalice&page_size=100",
      'PUT /users/9/sysadmin {"sysadmin_flag":true}',
    ],
  });
});

test("a robot belongs to its one project, or to the system", async (context) => {
  const secret = { id: 5, name: "robot$team-a+ci", secret: "s3cret", expires_at: -1 };
  const robot = { ...secret, disable: false, permissions: [] };
  const ofProject =
    "GET /robots?q=Level%3Dproject%2CProjectID%3D7%2Cname%3Dteam-a%2Bci&page_size=100";
  const check = await checker(context, {
    "POST /robots": { status: 201, body: JSON.stringify(secret) },
    [ofProject]: [robot],
    [ofProject.replace("%2Bci", "%2Bno")]: [],
    [ofProject.replace("%2Cname%3Dteam-a%2Bci", "")]: [robot],
    "PUT /robots/5": done,
    "PATCH /robots/5": { secret: "n3w" },
  });
  const access = [
    { resource: "repository", action: "pull" },
    { resource: "tag", action: "list" },
    { resource: "tag", action: "delete" },
  ];
  const robotOf = (level: string, permissions: object[], duration?: number) => {
    const rest = { duration, description: "", disable: false, permissions };
    return [`POST /robots ${JSON.stringify({ name: "ci", level, ...rest })}`];
  };
  const rights = "--allow repository:pull --allow tag:list,delete";
  await check(`robot create ci --project team-a ${rights}`, {
    asked: robotOf("project", [{ kind: "project", namespace: "team-a", access }]),
    out: "created robot$team-a+ci (expires: never)\nits secret, shown only once: s3cret\n",
  });
  await check(`robot create ci --project a --project b ${rights} --expires never -q`, {
    asked: robotOf(
      "system",
      ["a", "b"].map((namespace) => ({ kind: "project", namespace, access })),
      -1,
    ),
    out: "s3cret\n",
  });
  await check("robot create ci", { code: 2, asked: [], err: /the robot account needs a scope/ });
  await check("robot create ci --project a --allow all", { code: 2, err: /repository:push,pull/ });
  const found = ["GET /projects/team-a", ofProject];
  await check("robot refresh team-a+ci -q", {
    asked: [...found, 'PATCH /robots/5 {"secret":""}'],
    out: "n3w\n",
  });
  const disabled = JSON.stringify({ ...robot, disable: true });
  await check("robot disable robot$team-a+ci", {
    asked: [...found, "GET /robots/5", `PUT /robots/5 ${disabled}`],
  });
  await check("robot delete team-a+no --yes", { code: 1, err: /team-a\+no not found; see/ });
});

test("a registry endpoint defaults to https and reads its password from stdin", async (context) => {
  const east = { id: 4, name: "east", url: "https://east.example", credential: {} };
  const check = await checker(context, {
    "POST /registries": created,
    "GET /registries?name=east&page_size=100": [{ ...east, id: 3, name: "far-east" }, east],
    "PUT /registries/4": done,
  });
  const line = "registry create east east.example --login ann";
  const stdin = { input: "s3cret" };
  const fields = '"name":"east","type":"docker-registry","url":"https://east.example"';
  const credential = '"credential":{"type":"basic","access_key":"ann","access_secret":"s3cret"}';
  await check(
    `${line} --login-password-stdin`,
    {
      asked: [`POST /registries {${fields},"description":"",${credential}}`],
      out: /^created registry endpoint east/,
    },
    stdin,
  );
  await check(line, { code: 2, asked: [], err: /no password for ann; .*--login-password-stdin/ });
  const found = "GET /registries?name=east&page_size=100";
  await check("registry update east --no-login", {
    asked: [found, 'PUT /registries/4 {"access_key":"","access_secret":""}'],
  });
});

test("a quota is set in people's units", async (context) => {
  const hard = { storage: 10 * 1024 ** 3 };
  const quota = { id: 2, ref: { id: 7, name: "team-a" }, hard, used: { storage: 1024 ** 3 } };
  const check = await checker(context, {
    "GET /quotas?reference=project&reference_id=7": [quota],
    "GET /quotas?reference=project&sort=-used.storage&page_size=100": [quota],
    "PUT /quotas/2": done,
  });
  await check("quota list", { out: /^team-a +1\.0 GiB +10\.0 GiB +10 %$/m });
  await check("quota set team-a 50GiB", {
    asked: [
      "GET /projects/team-a",
      "GET /quotas?reference=project&reference_id=7",
      `PUT /quotas/2 {"hard":{"storage":${50 * 1024 ** 3}}}`,
    ],
    out: "set the quota of team-a to 50.0 GiB; 1.0 GiB used\n",
  });
  await check("quota set team-a much", {
    code: 2,
    err: /^sampan: "much" is not a size; expected a size/,
  });
});

test("a label is looked for in the artifact's project, then in the registry", async (context) => {
  const mine = "GET /labels?name=old&scope=p&project_id=7&page_size=100";
  const global = "GET /labels?name=old&scope=g&page_size=100";
  const check = await checker(context, {
    [mine]: [{ id: 1, name: "older" }],
    [global]: [{ id: 2, name: "old" }],
    "POST /projects/team-a/repositories/app/artifacts/1.0/labels": done,
  });
  await check("label add team-a/app:1.0 old", {
    asked: [
      "GET /projects/team-a",
      mine,
      global,
      'POST /projects/team-a/repositories/app/artifacts/1.0/labels {"id":2}',
    ],
  });
});

test("a setting keeps its kind", async (context) => {
  const check = await checker(context, {
    "GET /configurations": {
      read_only: { value: false, editable: true },
      session_timeout: { value: 60, editable: true },
      storage_per_project: { value: -1, editable: true },
    },
    "PUT /configurations": done,
  });
  const read = "GET /configurations";
  await check("config set read_only true", {
    asked: [read, 'PUT /configurations {"read_only":true}'],
  });
  await check("config set storage_per_project 1GiB", {
    asked: [read, 'PUT /configurations {"storage_per_project":1073741824}'],
  });
  await check("config set storage_per_project -1", {
    asked: [read, 'PUT /configurations {"storage_per_project":-1}'],
  });
  await check("config set storage_per_project much", { code: 2, err: /expected a size/ });
  await check("config set session_timeout soon", {
    code: 2,
    err: /"soon" is not a duration/,
  });
  await check("config get session_timeout", { out: "60\n" });
  await check("config get nope", { code: 2, err: /unknown setting nope; see/ });
});

test("a robot's rights and description are changed, and the rest stays", async (context) => {
  const rights = (...actions: readonly string[]) =>
    actions.map((action) => ({ resource: "repository", action }));
  const inProject = (namespace: string, ...actions: readonly string[]) => {
    return { kind: "project", namespace, access: rights(...actions) };
  };
  const system = { kind: "system", namespace: "/", access: [{ resource: "user", action: "list" }] };
  const permissions = [inProject("a", "push"), inProject("b", "pull"), system];
  const robot = { id: 5, name: "robot$ci", disable: true, duration: 9, permissions };
  const found = "GET /robots?q=Level%3Dsystem%2Cname%3Dci&page_size=100";
  const check = await checker(context, { [found]: [robot], "PUT /robots/5": done });
  const asked = (after: readonly object[], description = "") => {
    const body = { ...robot, permissions: after, description };
    return [found, "GET /robots/5", `PUT /robots/5 ${JSON.stringify(body)}`];
  };
  await check("robot update ci --description builds", { asked: asked(permissions, "builds") });
  await check("robot update ci --allow repository:pull,list", {
    asked: asked([inProject("a", "pull", "list"), inProject("b", "pull", "list"), system]),
    out: /are:\nin a: repository:pull,list\nin b: .*\nin the system: user:list\n$/,
  });
  await check("robot update ci --project b", { asked: asked([inProject("b", "pull"), system]) });
  const unknown = /robot\$ci has no permissions in c yet; grant some with --allow/;
  await check("robot update ci --project c", { code: 2, asked: [found], err: unknown });
  await check("robot update ci", { code: 2, asked: [], err: /nothing to update: pass --allow/ });
});

test("a robot is found by its full name if the prefix has no dollar sign", async (context) => {
  const named = "GET /robots?q=Level%3Dsystem%2Cname%3Dbot-ci&page_size=100";
  const all = "GET /robots?q=Level%3Dsystem&page_size=100";
  const robots = [{ id: 5, name: "bot-ci", permissions: [] }];
  const check = await checker(context, { [named]: [], [all]: robots });
  await check("robot show bot-ci", { asked: [named, all], out: /bot-ci/ });
});

test("a robot is renewed from today on", async (context) => {
  const onTenthDay = new Date(Date.now() - 9.5 * 24 * 60 * 60_000).toISOString();
  const robot = { id: 5, name: "robot$ci", expires_at: 1, creation_time: onTenthDay };
  const found = "GET /robots?q=Level%3Dsystem%2Cname%3Dci&page_size=100";
  const check = await checker(context, { [found]: [robot], "PUT /robots/5": done });
  const asked = (duration: number) => [
    found,
    "GET /robots/5",
    `PUT /robots/5 ${JSON.stringify({ ...robot, duration })}`,
    found,
  ];
  await check("robot renew ci --expires 7", { asked: asked(17) });
  await check("robot renew ci --expires never", { asked: asked(-1) });
});

test("user update without options is an error", async (context) => {
  const check = await checker(context, {});
  await check("user update alice", { code: 2, asked: [], err: /nothing to update: pass --email/ });
});

test("a token is for projects that there are", async (context) => {
  const check = await checker(context, { "POST /users/current/tokens": created });
  await check("token create ci --project taem", { code: 1, asked: ["GET /projects/taem"] });
});

test("immutable tags may be several patterns", async (context) => {
  const check = await checker(context, { "POST /projects/team-a/immutabletagrules": created });
  const given = "tag immutable add team-a --tag";
  await check(`${given} v*,stable`, { out: /^tags \{v\*,stable\} of repositories \*\* / });
  await check(`${given} v{1,2}`, { out: /^tags v\{1,2\} of/ });
});

test("an artifact shows its last pull time", async (context) => {
  const times = { push_time: "2026-01-30T10:00:00.123Z", pull_time: "2026-01-31T10:00:00.123Z" };
  const path = "/projects/team-a/repositories/app/artifacts/1.0";
  const query =
    "with_tag=true&with_label=true&with_accessory=true&with_scan_overview=true&with_running=true";
  const check = await checker(context, {
    [`GET ${path}?${query}&with_signature=true&with_lazy_pull=true`]: times,
  });
  await check("artifact show team-a/app:1.0", { out: /pulled +2026-01-31T10:00:00Z\n/ });
});

test("--json has no pull time for what was never pulled", async (context) => {
  const never = { pull_time: "0001-01-01T00:00:00.000Z" };
  const artifact = { ...never, tags: [{ name: "fresh", ...never }] };
  const get = "GET /projects/team-a/repositories/app/artifacts/1.0";
  const query =
    "with_tag=true&with_label=true&with_accessory=true&with_scan_overview=true&with_running=true";
  const check = await checker(context, {
    [`${get}?${query}&with_signature=true&with_lazy_pull=true`]: artifact,
  });
  for (const verb of ["show", "list --wide"]) {
    await check(`artifact ${verb} team-a/app:1.0 --json`, { out: /^(?!.*pull_time).*fresh/s });
  }
});

test("a dry run says what it would do", async (context) => {
  const ended = (attributes: object) => ({
    id: 12,
    job_status: "Success",
    job_parameters: JSON.stringify({ dry_run: true, ...attributes }),
  });
  const started = (path: string) => ({
    status: 201,
    body: "",
    headers: { location: `${path}/12` },
  });
  const check = await checker(context, {
    "POST /system/gc/schedule": started("/api/v2.0/system/gc"),
    "GET /system/gc/12": ended({
      freed_space: 2048,
      purged_manifests: 2,
      untagged_manifests: 3,
      trashed_manifests: 1,
    }),
    "POST /system/purgeaudit/schedule": started("/api/v2.0/system/purgeaudit"),
    "GET /system/purgeaudit/12": ended({ purged_events: 7 }),
  });
  await check("gc run --dry-run --wait", {
    out:
      "success: would free 2.0 KiB with 2 manifests; " +
      "would delete 3 untagged manifests, 1 of them into the recycle bin\n",
  });
  await check("audit purge run --dry-run --wait", { out: "success: would delete 7\n" });
});

test("a collection is started, followed and scheduled", async (context) => {
  const headers = { location: "/api/v2.0/system/gc/12" };
  const schedule = { schedule: { type: "Daily", cron: "0 0 0 * * *" } };
  const check = await checker(context, {
    "POST /system/gc/schedule": { status: 201, body: "", headers },
    "PUT /system/gc/schedule": done,
    "GET /system/gc/schedule": schedule,
    "GET /system/gc/12/log": { status: 200, body: "one\u001b[2J\ntwo" },
  });
  await check("gc run -q", { out: "12\n" });
  await check("gc logs 12", { out: "one\ufffd[2J\ntwo\n" });
  await check("gc schedule", { out: /starts +daily/ });
  const body = (set: object) =>
    JSON.stringify({ schedule: set, parameters: { dry_run: false, delete_untagged: false } });
  await check("gc schedule never", {
    asked: ["GET /system/gc/schedule", `PUT /system/gc/schedule ${body({ type: "None" })}`],
  });
});
