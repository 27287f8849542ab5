import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import test from "node:test";
import { buildImage } from "@sampan/oci/testing";
import type { Api } from "@sampan/state";
import { main } from "sampan";
import { createRecordingTerminal } from "../../compatibility/terminal.ts";
import { linesOf } from "./content-sides.ts";
import { failuresOf, importCommand } from "./import-command.ts";
import { startReplay } from "./import-replay.ts";

const team = "/projects/acme-team";
const teamRobots = "/robots?q=Level%3Dproject%2CProjectID%3D5";
/** Each kill costs another run, so only a soak run has time for one after every change. */
const changesPerKill = process.env["SAMPAN_SOAK"] === "1" ? 1 : 5;

test("a dry run only reads, and a run that is cut off after a change resumes", async (t) => {
  const { sides, sampan, run, read } = await startReplay(t);
  const before = await read();
  equal((await run({ dryRun: true, finish: true })).content.absent, 2);
  deepEqual(await read(), before);
  deepEqual(await sampan.api.read("/system/import-ledger"), { entries: [] });

  const { api } = sides.sampan;
  const kill = new Error("killed");
  const writes = new Set<string>();
  const send: Api["send"] = async (method, path, body) => {
    const response = await api.send(method, path, body);
    const write = JSON.stringify([method, path, body]);
    if (method === "GET" || path.includes("import") || writes.has(write)) return response;
    writes.add(write);
    if (writes.size % changesPerKill !== 0) return response;
    throw kill;
  };
  for (const finish of [false, true]) {
    let kills = 0;
    while ((await run({ finish }, { ...api, send }).catch((error) => error)) === kill)
      ok(++kills < 100);
    ok(kills >= Math.floor(6 / changesPerKill));
    // A run without the flag does not switch the rules off again.
    const report = await run();
    deepEqual([failuresOf(report), report.changes, report.finished], [[], [], finish]);
  }
});

test("a later run follows Harbor's changes, and keeps those made in Sampan", async (t) => {
  const { sampan, edit, empty, run, read } = await startReplay(t);
  await run();
  await sampan.api.send("PUT", "/configurations", { token_expiration: 7, session_timeout: 8 });
  await sampan.api.create(`${team}/members`, {
    role_id: 3,
    member_user: { username: "acme-operator" },
  });
  edit("/configurations", '"value":45', '"value":46');
  edit("/configurations", '"value":90', '"value":91');
  edit("/robots?q=Level%3Dsystem", /"disable":false/g, '"disable":true');
  edit(`${team}/webhook`, "secret-1", "secret-2");
  empty(`${team}/members`);
  empty(teamRobots);

  const report = await run();
  deepEqual(failuresOf(report), ["conflict settings token_expiration"]);
  ok(linesOf(report).includes("changed settings session_timeout"));
  ok(report.changes.some(({ subject }) => subject === "webhook acme-team/deploy"));
  const { settings, robots, team: project } = await read();
  deepEqual(
    [settings?.token_expiration, settings?.session_timeout, settings?.robot_token_duration],
    [7, 8, 91],
  );
  deepEqual(
    robots?.map(({ enabled }) => enabled),
    [false, false],
  );
  deepEqual(
    [project?.members, project?.robots],
    [[{ user: "acme-operator", role: "guest" }], undefined],
  );

  deepEqual(failuresOf(await run({ overwrite: true })), []);
  equal((await read()).settings?.token_expiration, 46);
  equal((await read()).team?.members?.length, 1);
});

test("a project that Harbor has deleted loses its images, members and robots", async (t) => {
  const { sampan, edit, run, read } = await startReplay(t);
  await run();
  edit(
    "/projects?",
    /,\{"creation_time":"[^"]*","current(?:(?!"name").)*"name":"acme-team"[^}]*\}/,
    "",
  );
  ok(linesOf(await run({ finish: true })).includes("changed project acme-team"));
  const { members, robots, retention } = (await read()).team ?? {};
  deepEqual([members, robots, retention?.schedule], [undefined, undefined, undefined]);
  equal(await sampan.registry.resolve("acme-team/group/app-0", "v0"), null);
});

test("Sampan's own project, user and robot get nothing of Harbor's namesakes", async (t) => {
  const { sampan, run, read } = await startReplay(t);
  await sampan.api.create("/projects", { project_name: "acme-team" });
  await sampan.registry.push("library/own", buildImage([]), "v1");
  await sampan.api.create("/users", {
    username: "acme-lead",
    realname: "Other",
    email: "other@example.com",
    password: "Other-password-1",
  });
  const access = [{ resource: "project", action: "list" }];
  await sampan.api.create("/robots", {
    name: "acme-nodes",
    level: "system",
    duration: -1,
    permissions: [{ kind: "system", namespace: "/", access }],
  });
  const before = await read();
  deepEqual(failuresOf(await run({ finish: true, newIds: true })), [
    "conflict project acme-team",
    "conflict project library",
    "conflict robot acme-nodes",
    "conflict user acme-lead",
    "missing robot acme-release",
  ]);
  const after = await read();
  deepEqual(after.team, { ...before.team, quota: "unlimited" });
  deepEqual(
    after.robots?.map(({ projects = {} }) => Object.keys(projects)),
    [[], ["acme-open"]],
  );
  equal(after.replication?.find(({ name }) => name === "acme-push")?.enabled, false);
  equal(after.schedules?.gc?.delete_untagged, undefined);
  deepEqual(await sampan.api.read(`${team}/repositories`), []);

  const merged = await run({ merge: ["acme-team", "library"] });
  deepEqual(failuresOf(merged), [
    "conflict robot acme-nodes",
    "conflict user acme-lead",
    "missing member acme-team/acme-lead",
  ]);
  equal(merged.content.copied, 2);
});

test("nothing is replicated to another registry of the same name, or back to Harbor", async (t) => {
  const { harbor, endpoint, sampan, edit, run, read } = await startReplay(t);
  const id = await sampan.api.addEndpoint({
    name: "acme-remote",
    type: "harbor",
    host: sampan.host,
    login: null,
  });
  ok(failuresOf(await run({ finish: true, newIds: true })).includes("conflict project acme-cache"));
  deepEqual((await read()).replication, []);
  await sampan.api.send("DELETE", `/registries/${id}`);
  edit("/systeminfo", /"external_url":"[^"]*"/, `"external_url":"${endpoint.url}"`);
  deepEqual(failuresOf(await importCommand(harbor, sampan).report()), []);
  deepEqual(
    (await read()).replication?.map(({ enabled }) => enabled),
    [false, false, false],
  );
});

test("an Artifactory endpoint keeps its type", async (t) => {
  const { edit, run, read } = await startReplay(t);
  edit("/registries", "docker-registry", "jfrog-artifactory");
  deepEqual(failuresOf(await run()), []);
  match(JSON.stringify(await read()), /"type":"jfrog-artifactory"/);
});

test("what only Harbor has is reported, and retention that lost a rule stays off", async (t) => {
  const { harbor, sampan, edit, run, read } = await startReplay(t);
  await run();
  edit("/retentions/2", '"v*"', '"v[0-9"');
  edit("/registries", "docker-registry", "huawei-SWR");
  edit("/configurations", "{", '{"new\\u001b[2J":{"value":true},');
  edit(teamRobots, '"resource":"repository"', '"resource":"unheard-of"');
  edit(
    "/scanners",
    "[]",
    '[{"uuid":"1","name":"Trivy","url":"http://trivy-adapter:8080","is_default":true}]',
  );
  const { code, stdout } = await importCommand(harbor, sampan).run("--finish");
  equal(code, 1);
  for (const part of [/no type huawei/, /unheard-of/, /scanner Trivy: it stops/])
    match(stdout, part);
  match(stdout, /Missing \(2\):\n {2}settings: new.*\n {2}retention policy acme-team: /);
  ok(!stdout.includes("\u001b"));
  equal((await read()).team?.retention?.schedule, undefined);

  edit("/retentions/2", "v[0-9", "v*");
  edit(`${team}/immutabletagrules`, "doublestar", "regexp");
  edit("/configurations", "db_auth", "uaa_auth");
  const failures = failuresOf(await run());
  for (const subject of ["retention policy acme-team", "setting auth_mode"])
    ok(failures.includes(`missing ${subject}`), subject);
  equal((await read()).team?.retention, undefined);
});

test("an unavailable LDAP directory does not keep out the content", async (t) => {
  const { endpoint, edit, run } = await startReplay(t);
  await endpoint.close();
  edit("/configurations", "db_auth", "ldap_auth");
  edit("/usergroups", '"group_type":3', '"group_type":1,"ldap_group_dn":"cn=e,dc=example,dc=com"');
  const report = await run();
  ok(failuresOf(report).some((line) => line.startsWith("missing group ")));
  equal(report.content.copied, 2);
});

test("a wrong source, destination or flag is refused before any change", async (t) => {
  const { folder, harbor, endpoint, sampan, edit, run, read } = await startReplay(t);
  const before = await read();
  await endpoint.close();
  const alias = { ...sampan, url: sampan.url.replace("127.0.0.1", "localhost") };
  await writeFile(join(folder, "harbor.yml"), "hostname: harbor.example.com\n");
  for (const [from, to, flags, code, says] of [
    [sampan, sampan, [], 1, /both the source and the destination/],
    [alias, sampan, [], 1, /is a Sampan/],
    [sampan, harbor, [], 1, /is not a Sampan registry/],
    [endpoint, sampan, [], 3, /ECONNREFUSED/],
    [harbor, sampan, ["--secret-key-file", "key"], 2, /must be used together/],
    [harbor, sampan, ["--concurrency", "0"], 2, /between 1 and 64/],
    [harbor, sampan, ["--harbor-yml", join(folder, "harbor.yml")], 2, /URL/],
  ] as const) {
    const { args, environment } = importCommand(from, to, flags);
    const terminal = createRecordingTerminal(environment);
    const exitCode = await main(args.slice(1), terminal);
    match(terminal.stderr.join(""), says);
    equal(exitCode, code);
  }
  match(
    await sampan.sampan("import", "harbor", "--harbor-yml", join(folder, "harbor.yml")),
    /harbor\.example\.com/,
  );
  edit("/systeminfo", "v2.16", "v2.7");
  await rejects(run(), /too old/);
  edit("/users/current", '"sysadmin_flag":true', '"sysadmin_flag":false');
  await rejects(run(), /system administrator/);
  deepEqual(await read(), before);
});
