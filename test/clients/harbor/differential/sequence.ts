// The requests that both servers get. The filters and sort keys are those that Harbor's portal, its
// replication, harbor-cli and the Terraform provider send.

import { buildArtifact, buildImage, buildIndex } from "@sampan/oci/testing";
import type { Workspace } from "../../client.ts";
import type { Server } from "../servers.ts";
import { createSession, type Session, type Transcript } from "./session.ts";
import { startStub } from "./stub.ts";

const project = "/projects/$p";
const repository = `${project}/repositories/app`;
const artifact = `${repository}/artifacts/v1`;
const cron = "0 0 0/6 1 1 *";
const types = true;
const ended = { until: /"(job_|scan_)?status":"(Succe|Failed|Error)/ };
const selectors = {
  tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "v*" }],
  scope_selectors: {
    repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "app" }],
  },
};

// The images have no layers, whose digests would depend on the version of zlib.
const imageOf = (command: string) => buildImage([], { command: [command] });
const untagged = imageOf("second");

export async function runSequence(workspace: Workspace, server: Server): Promise<Transcript> {
  const session = createSession(server, await startStub(workspace));
  const projectId = await projects(session);
  const areas = [accounts, robots, content, labels, immutability, retention, webhooks];
  for (const area of [...areas, replication, scanning, preheat, jobs, system, deletion]) {
    await area(session, projectId);
  }
  return session.transcript;
}

async function projects({ create, get, queries, send, update }: Session): Promise<number> {
  await get("/projects?name=$p");
  await get(project);
  const id = await create("project", "/projects", { project_name: "$p" });
  for (const project_name of ["$p", "No Name"]) await send("POST /projects", { project_name });
  for (const name of ["$p", "$p-none"]) await send(`HEAD /projects?project_name=${name}`);
  await get(project, { login: null });
  for (const part of ["summary", "_deletable", "metadatas/", "repositories", "artifacts"]) {
    await get(`${project}/${part}`);
  }
  const metadata = { public: "true", auto_scan: "false", severity: "high", prevent_vul: "false" };
  await create("copy", "/projects", { project_name: "$p-copy", metadata, storage_limit: 1e9 });
  await update("/projects/$copy", {
    metadata: { reuse_sys_cve_allowlist: "false" },
    cve_allowlist: { items: [{ cve_id: "CVE-2024-0002" }], expires_at: 4e9 },
  });
  await update("/projects/$copy/metadatas/severity", { severity: "low" });
  await get("/projects?name=$p&page_size=1");
  await queries(
    "/projects?",
    "name",
    "q=name=$p q=name={$p+none} q=project_id=$copy q=name page_size=101 page=x",
  );
  await queries(
    "/projects?q=name=~$p",
    "name",
    `,public=true ,owner_id=1 ,creation_time=[2020-01-01T00:00:00~] ,registry_id=0 &sort=-name
     &sort=-creation_time &page=2&page_size=1 &public=false &owner=admin`,
  );
  await get("/quotas?reference=project&reference_id=$copy", { as: "quota" });
  await update("/quotas/$quota", { hard: { storage: 2e9 } });
  await send("PUT /quotas/$quota", { hard: { storage: -2 } });
  await get("/quotas?reference=project&reference_id=999999");
  return id;
}

async function accounts({ create, get, name, queries, remove, send, update }: Session) {
  const login = { username: name, password: "Differential-1" };
  const user = { ...login, email: "$p@example.com", realname: "A Name" };
  for (const path of ["/users?q=username=$p", "/users/search?username=$p"]) await get(path);
  await create("user", "/users", user);
  await send("POST /users", user);
  await send("POST /users", {
    ...user,
    username: "$p-weak",
    email: "w$p@example.com",
    password: "a",
  });
  await update("/users/$user", { email: user.email, realname: "Other", comment: "text" });
  for (const path of ["/users?q=username=$p", "/users/search?username=$p"]) await get(path);
  await queries("/users?q=", "username", "email=$p@example.com username=~$p user_id=$user");
  for (const path of ["/users/current", "/users", project]) await get(path, { login });
  await get("/users/current", { login: null });

  const members = `${project}/members`;
  await get(`${members}?entityname=$p`, { types });
  const member = { role_id: 2, member_user: { username: "$p" } };
  await create("member", members, member);
  await send(`POST ${members}`, member);
  await send(`POST ${members}`, { ...member, member_user: { username: "$p-none" } });
  await update(`${members}/$member`, { role_id: 4 });
  await get(members);
  await get("/users/current/permissions?scope=/project/$project&relative=true", { login, types });
  await remove(`${members}/$member`);
  await remove("/users/$user");

  await get("/usergroups?group_name=$p");
  await create("group", "/usergroups", {
    group_name: "$p",
    group_type: 3,
    ldap_group_dn: "unused",
  });
  for (const query of ["?group_name=$p", "/search?groupname=$p"]) await get(`/usergroups${query}`);
  await remove("/usergroups/$group");
}

async function robots({ create, get, queries, remove, send, update }: Session) {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "$p", access }];
  const robot = { name: "ci", level: "project", duration: -1, permissions };
  const list = "/robots?q=Level=project,ProjectID=$project";
  await get(list);
  await create("robot", "/robots", robot);
  for (const change of [{}, { name: "No Name" }, { name: "other", permissions: [] }]) {
    await send("POST /robots", { ...robot, ...change });
  }
  await get(list);
  const allowed = [
    { kind: "project", namespace: "*", access: [{ ...access[0], effect: "allow" }] },
  ];
  const global = { name: "$p", level: "system", duration: 30, permissions: allowed };
  await create("global", "/robots", global);
  await update("/robots/$global", {
    ...global,
    name: "robot$$p",
    description: "text",
    disable: true,
  });
  await send("PATCH /robots/$robot", { secret: "" });
  await send("POST /robots", { ...robot, name: "build" });
  await queries(list, "name", ",name=$p%252Bci ,name=~bui &sort=-name &sort=creation_time &page=1");
  await queries("/robots?q=", "name", "name=$p Level=system,name=~$p Level=project");
  await remove("/robots/$global");
}

async function content({ get, name, queries, send, server, update }: Session) {
  const image = imageOf("one");
  await server.registry.push(`${name}/app`, image, "v1");
  await get(artifact);
  await get(`${artifact}/accessories`);
  await server.registry.push(`${name}/app`, untagged);
  await server.registry.push(`${name}/multi/arch`, buildIndex([imageOf("third")]), "v1");
  const artifactType = "application/vnd.cncf.notary.signature";
  await server.registry.push(
    `${name}/app`,
    buildArtifact(artifactType, image.config, image.manifest),
  );
  await get(
    `${repository}/artifacts?with_label=true&with_accessory=true&with_immutable_status=true`,
  );
  await get(`${project}/repositories/multi%252Farch/artifacts/v1?with_tag=false`);
  await get(`${project}/artifacts?q=tags=nil`);
  await get(`${artifact}/accessories`);
  await get(`${artifact}/additions/readme.md`);
  await queries(
    `${repository}/artifacts?`,
    "size",
    `q=tags=* q=tags=nil q=tags=~v q=type=CHART q=type={IMAGE+CHART} q=digest=~sha256 sort=digest
     sort=-size sort=push_time`,
  );
  for (const tag of ["v2", "v2", "no tag"]) await send(`POST ${artifact}/tags`, { name: tag });
  await get(`${artifact}/tags?sort=name`);
  await queries(`${artifact}/tags?`, "name", "q=name=v2 q=name=~none sort=-push_time page=1");
  for (const tag of ["v2", "none"]) await send(`DELETE ${artifact}/tags/${tag}`);
  await update(repository, { description: "text" });
  await get(`${project}/repositories?sort=name`);
  await queries(
    `${project}/repositories?`,
    "name",
    "q=name=~multi sort=-name sort=pull_count,name page=1",
  );
  await queries("/repositories?q=name=~$p,blob_digest=", "name", `${image.config.digest} sha256:0`);
  await get(`${project}/repositories/none/artifacts`);
  for (const tag of ["v1", "none"])
    await send(`POST ${project}-copy/repositories/one/artifacts?from=$p/app:${tag}`);
  await get(`${project}/summary`);
  await get(`${project}/_deletable`, { types });
  for (const text of ["$p-copy", "$p-none"]) await get(`/search?q=${text}`);
}

async function labels({ create, get, queries, remove, send, update }: Session, project_id: number) {
  const list = "/labels?scope=p&project_id=$project";
  const label = { name: "one", scope: "p", project_id };
  await get(list);
  await get("/labels");
  const id = await create("label", "/labels", label);
  for (const name of ["one", "two"]) await send("POST /labels", { ...label, name });
  await update("/labels/$label", { ...label, color: "#0065AB", description: "text" });
  await get(`${list}&sort=name`);
  await queries(
    `${list}&`,
    "name",
    `q=name=~on q=id={$label} q=color=~65 q=description=text q=name=one,label_id=$label
     q=owner_id=1 q=creation_time=[~2020-01-01T00:00:00] sort=-name sort=creation_time`,
  );
  for (const each of [id, id, 999_999]) await send(`POST ${artifact}/labels`, { id: each });
  await get(`${repository}/artifacts?q=labels=($label)&with_label=true`, { pick: "labels" });
  await send(`DELETE ${artifact}/labels/$label`);
  await remove("/labels/$label");
}

async function immutability({ get, send }: Session) {
  const rules = `${project}/immutabletagrules`;
  const rule = { action: "immutable", template: "immutable_template", ...selectors };
  await get(rules);
  const id = await send(`POST ${rules}`, rule, { as: "rule" });
  await send(`POST ${rules}`, rule);
  await get(rules);
  await send(`DELETE ${artifact}`);
  await send(`PUT ${rules}/$rule`, { ...rule, id, disabled: true });
  await get(rules, { pick: "disabled" });
  await send(`DELETE ${rules}/$rule`);
}

async function retention({ create, get, send, update }: Session, ref: number) {
  const rule = {
    action: "retain",
    template: "latestPushedK",
    params: { latestPushedK: 3 },
    ...selectors,
  };
  const trigger = (cron: string) => ({ kind: "Schedule", settings: { cron } });
  const policy = {
    algorithm: "or",
    rules: [rule],
    scope: { level: "project", ref },
    trigger: trigger(""),
  };
  await get("/retentions/metadatas", { types });
  await create("retention", "/retentions", policy);
  await send("POST /retentions", policy);
  await update("/retentions/$retention", { ...policy, trigger: trigger(cron) });
  const executions = "/retentions/$retention/executions";
  await get(executions);
  await send(`POST ${executions}`, { dry_run: true }, { as: "run" });
  await get(executions, ended);
  await get(`${executions}/$run/tasks`, { having: '"app"' });
  await send("DELETE /retentions/$retention");
  await get("/retentions/$retention");
}

async function webhooks({ create, get, queries, remove, send, update }: Session) {
  const policies = `${project}/webhook/policies`;
  const target = { type: "http", address: "$stub/hook" };
  const policy = {
    name: "one",
    enabled: true,
    event_types: ["PUSH_ARTIFACT", "DELETE_ARTIFACT"],
    targets: [target],
  };
  await get(policies);
  await get(`${project}/webhook/events`, { types });
  await create("hook", policies, policy);
  for (const change of [{}, { name: "none", targets: [] }, { name: "two", enabled: false }]) {
    await send(`POST ${policies}`, { ...policy, ...change });
  }
  const targets = [
    { ...target, auth_header: "Bearer 1", skip_cert_verify: true, payload_format: "CloudEvents" },
  ];
  await update(`${policies}/$hook`, { ...policy, description: "text", targets });
  await queries(`${policies}?`, "name", "q=name=one q=name=~tw sort=-name");
  const executions = `${policies}/$hook/executions`;
  await get(executions);
  await send(`DELETE ${repository}/artifacts/${untagged.manifest.digest}`);
  await get(executions, { ...ended, types, as: "run" });
  await queries(`${executions}?`, "status", "q=id=$run q=id=~$run q=status=Error sort=-start_time");
  await get(`${executions}/$run/tasks`, { types });
  await queries(`${executions}/$run/tasks?`, "status", "q=id=~999999 sort=-creation_time");
  await get(`${project}/webhook/jobs?policy_id=$hook`, { types });
  await get(`${project}/webhook/lasttrigger`, { types, having: '"one"' });
  await remove(`${policies}/$hook`);
}

async function replication({ create, get, queries, remove, send, server, update }: Session) {
  const { username, password } = server.login;
  const credential = { type: "basic", access_key: username, access_secret: password };
  const registry = { name: "$p", type: "harbor", url: "$self", insecure: true, credential };
  await get("/registries?q=name=~$p");
  const id = await create("registry", "/registries", registry);
  await send("POST /registries", registry);
  const open = await create("open", "/registries", {
    name: "$p-open",
    type: "docker-registry",
    url: "$stub",
  });
  await update("/registries/$open", { description: "text" });
  await send("POST /registries/ping", { id: open });
  await get("/registries/$open/info");
  await queries(
    "/registries?q=name=~$p",
    "name",
    `,type={harbor+quay} ,url=~$stub ,description=~tex &sort=insecure &sort=-insecure &sort=-name
     &sort=-creation_time`,
  );
  await create("cache", "/projects", {
    project_name: "$p-cache",
    registry_id: open,
    metadata: { proxy_speed_kb: "-1" },
  });
  await get("/projects/$cache/summary");
  await send("DELETE /projects/$cache");

  const policies = "/replication/policies";
  const filters = [
    { type: "name", value: "$p/app" },
    { type: "tag", value: "v*" },
  ];
  const push = {
    name: "$p",
    dest_registry: { id },
    dest_namespace: "$p-copy",
    enabled: true,
    trigger: { type: "manual" },
    filters,
  };
  await get(`${policies}?name=$p`);
  await create("push", policies, push);
  for (const change of [{}, { name: "$p-none", dest_registry: { id: 999_999 } }])
    await send(`POST ${policies}`, { ...push, ...change });
  await create("pull", policies, {
    name: "$p-pull",
    description: "text",
    src_registry: { id: open },
    deletion: true,
    speed: 5,
    trigger: { type: "scheduled", trigger_settings: { cron } },
  });
  await queries(
    `${policies}?q=name=~$p`,
    "name",
    ",description=~tex &sort=-speed &sort=-name &page=1",
  );
  await send("DELETE /registries/$registry");
  const executions = "/replication/executions";
  await get(`${executions}?policy_id=$push`);
  await get(`${executions}?policy_id=$push&status=Succeed&trigger=scheduled&sort=-id`);
  await send(`POST ${executions}`, { policy_id: 999_999 });
  await get(`${executions}/999999`);
  await send(`DELETE ${policies}/$pull`);
  await remove(`${policies}/$push`);
  await send("DELETE /registries/$open");
  await remove("/registries/$registry");
}

async function scanning({ create, get, queries, remove, send, update }: Session) {
  const scanner = { name: "$p", url: "$stub" };
  await get("/scanners?q=name=$p");
  await create("scanner", "/scanners", scanner);
  await send("POST /scanners", scanner);
  await get("/scanners/$scanner/metadata");
  await queries("/scanners?q=", "name", "name=~$p url=$stub url=~$stub&sort=-creation_time");
  await update(`${project}/scanner`, { uuid: "$scanner" });
  await get(`${artifact}/additions/vulnerabilities`);
  await send(`POST ${artifact}/scan`, {});
  await get(`${repository}/artifacts?q=tags=v1&with_scan_overview=true`, {
    ...ended,
    pick: "scan_overview",
    types,
  });
  await get(`${artifact}/additions/vulnerabilities`);
  const findings = "/security/vul?q=project_id=$project";
  await get(`${findings}&with_tag=true`);
  await queries(
    `${findings},`,
    "package",
    `cve_id=CVE-2024-0001 severity=Low package=openssl tag=v1 repository_name=$p/app
     cvss_score_v3=[9~10]`,
  );
  await remove("/scanners/$scanner");
}

async function preheat({ get, queries, remove, send }: Session, project_id: number) {
  const instances = "/p2p/preheat/instances";
  const instance = {
    name: "$p",
    vendor: "dragonfly",
    endpoint: "$stub",
    auth_mode: "NONE",
    enabled: true,
  };
  await get(`${instances}?q=name=$p`);
  for (const body of [instance, instance]) await send(`POST ${instances}`, body);
  const provider_id = await get(`${instances}?q=name=$p`, { types });
  await queries(`${instances}?q=`, "name", "name=~$p endpoint=$stub");
  await get("/p2p/preheat/providers", { types });
  await get(`${project}/preheat/providers`, { having: "$p" });
  const policies = `${project}/preheat/policies`;
  const filters = JSON.stringify([
    { type: "repository", value: "app" },
    { type: "tag", value: "v1" },
  ]);
  const trigger = JSON.stringify({ type: "scheduled", trigger_setting: { cron } });
  const policy = { name: "one", project_id, provider_id, enabled: true, filters, trigger };
  await get(policies);
  await send(`POST ${policies}`, policy);
  const id = await get(policies);
  await queries(`${policies}?`, "name", "q=name=one q=name=~none sort=-creation_time");
  await get("/schedules?page_size=100", { having: cron });
  const executions = `${policies}/one/executions`;
  await get(executions);
  await send(`POST ${policies}/one`, { ...policy, id }, { as: "run" });
  await get(executions, { ...ended, types });
  await queries(`${executions}?q=`, "status", "id=~$run status=~succ vendor_type=~P2P");
  await get(`${executions}/$run/tasks`, { types });
  await queries(
    `${executions}/$run/tasks?q=`,
    "status",
    "id=~999999 execution_id=~$run status=~succ",
  );
  await remove(`${policies}/one`);
  await remove(`${instances}/$p`);
}

async function jobs({ get, queries, send }: Session) {
  const kinds = {
    gc: { dry_run: true, delete_untagged: true, workers: 2 },
    purgeaudit: {
      dry_run: true,
      audit_retention_hour: 720,
      include_event_types: "delete_artifact,create_artifact",
    },
  };
  for (const [kind, parameters] of Object.entries(kinds)) {
    const path = `/system/${kind}`;
    for (const schedule of [{ type: "Custom", cron }, { type: "None" }]) {
      await send(`PUT ${path}/schedule`, { schedule, parameters });
      await get(`${path}/schedule`);
    }
    await send(`PUT ${path}/schedule`, { schedule: { type: "Custom", cron: "often" }, parameters });
    await send(
      `POST ${path}/schedule`,
      { schedule: { type: "Manual" }, parameters },
      { as: "run" },
    );
    await get(`${path}/$run`, { ...ended, types });
    await get(`${path}?sort=-update_time`, { types });
    await queries(`${path}?q=`, "job_status", "id=$run id=~999999");
    await get(`${path}/999999`);
  }
}

async function system({ get, queries, send }: Session) {
  for (const path of [
    "/systeminfo",
    "/statistics",
    "/health",
    "/configurations",
    "/permissions",
    "/replication/adapters",
    "/jobservice/pools",
    "/schedules/all/paused",
    "/auditlog-exts/events",
    "/export/cve/executions",
    "/none",
  ]) {
    await get(path, { types });
  }
  await get("/systeminfo", { types, login: null });
  await send("PUT /configurations", { token_expiration: "soon" });
  for (const items of [[{ cve_id: "CVE-2024-0002" }], []]) {
    await send("PUT /system/CVEAllowlist", { items });
    await get("/system/CVEAllowlist");
  }
  await get(`${project}/logs`);
  await get(`${project}/auditlog-exts?q=resource_type=project,operation=create`, { types });
  await queries(
    "/auditlog-exts?q=resource=~$p-cache,",
    "operation",
    `username=~adm resource_type=~proj operation={create+pull} operation=~del
     op_time=[~2020-01-01T00:00:00]`,
  );
}

async function deletion({ remove, send }: Session) {
  await send(`DELETE ${project}`);
  await remove(artifact);
  await remove(repository);
  await send(`DELETE ${project}/repositories/multi%252Farch`);
  await remove(project);
  await send(`DELETE ${project}-copy/repositories/one`);
  await send(`DELETE ${project}-copy`);
}
