// Fills a Harbor with every kind of configuration object.

import { credentialOf, type ManagementClient } from "../replication/management-client.ts";
import type { Login } from "../replication/registry-client.ts";
import { type EndpointStub, startEndpointStub } from "./endpoint-stub.ts";
import { type Site, uniqueName } from "./servers.ts";

export interface Filled {
  /** Every name outside a project starts with this. */
  readonly prefix: string;
  /** `team` is private and has the members and rules. `strict` blocks unsigned images. */
  readonly projects: Readonly<Record<"team" | "open" | "strict" | "cache", string>>;
  /** One for each role in `team`, from project administrator down, and a system administrator. */
  readonly users: readonly Login[];
  /** Each may pull from `team`. */
  readonly robots: readonly Login[];
  readonly disabledRobot: Login;
  readonly secrets: typeof secrets;
  /** Every endpoint points here. */
  readonly stub: EndpointStub;
}

const secrets = {
  registry: { username: "mirror", password: "Registry-secret-1" },
  ldap: "Ldap-secret-1",
  oidc: "Oidc-secret-1",
  scanner: "Scanner-secret-1",
  preheat: "Preheat-secret-1",
  webhook: "Bearer Webhook-secret-1",
} as const;

const roles = { lead: 1, maintainer: 4, developer: 2, guest: 3, visitor: 5 };
/** Only on 29 February, so that no schedule fires during a check. */
const cron = "0 0 3 29 2 *";

interface Filling extends Pick<Filled, "prefix" | "projects" | "stub"> {
  readonly api: ManagementClient;
}

export async function fillConfiguration(site: Site, prefix = uniqueName("c")): Promise<Filled> {
  const stub = await startEndpointStub(site);
  const projects = {
    team: `${prefix}-team`,
    open: `${prefix}-open`,
    strict: `${prefix}-strict`,
    cache: `${prefix}-cache`,
  };
  const filling = { api: site.harbor.api, prefix, projects, stub };
  await fillSystem(filling);
  const teamId = await fillProjects(filling, await fillReplication(filling));
  await fillRules(filling, teamId);
  await fillIntegrations(filling, teamId);
  const users = await fillMembers(filling);
  return { prefix, projects, users, ...(await fillRobots(filling)), secrets, stub };
}

async function fillSystem({ api, prefix, stub }: Filling): Promise<void> {
  await api.send("PUT", "/configurations", {
    project_creation_restriction: "adminonly",
    robot_token_duration: 90,
    token_expiration: 45,
    session_timeout: 120,
    storage_per_project: 500 * 2 ** 30,
    disabled_audit_log_event_types: "login_user,logout_user",
    banner_message: JSON.stringify({ closable: true, message: "Moving soon", type: "info" }),
    ldap_url: stub.url.replace("http:", "ldap:"),
    ldap_base_dn: "dc=example,dc=com",
    ldap_search_dn: "cn=search,dc=example,dc=com",
    ldap_search_password: secrets.ldap,
    ldap_uid: "uid",
    oidc_name: "company",
    oidc_endpoint: `${stub.url}/oidc`,
    oidc_client_id: "harbor",
    oidc_client_secret: secrets.oidc,
    oidc_scope: "openid,profile,offline_access",
    oidc_groups_claim: "groups",
  });
  await api.send("PUT", "/system/CVEAllowlist", {
    items: [{ cve_id: "CVE-2021-44228" }],
    expires_at: 4_102_444_800,
  });
  const schedule = { type: "Custom", cron };
  await api.send("PUT", "/system/gc/schedule", {
    schedule,
    parameters: { delete_untagged: true, workers: 2 },
  });
  await api.send("PUT", "/system/purgeaudit/schedule", {
    schedule,
    parameters: { audit_retention_hour: 720, include_event_types: "create_artifact,pull_artifact" },
  });
  await api.create("/labels", {
    name: `${prefix}-approved`,
    description: "Ready: 已批准",
    color: "#48960C",
    scope: "g",
  });
}

/** Returns the ID of the registry endpoint. */
async function fillReplication({ api, prefix, projects, stub }: Filling): Promise<number> {
  const id = await api.create("/registries", {
    name: `${prefix}-remote`,
    description: "The other site",
    type: "docker-registry",
    url: stub.url,
    insecure: true,
    credential: { type: "basic", ...credentialOf(secrets.registry) },
  });
  await api.create("/replication/policies", {
    name: `${prefix}-push`,
    description: "Releases go to the other site",
    dest_registry: { id },
    dest_namespace: "mirror",
    dest_namespace_replace_count: 1,
    filters: [
      { type: "name", value: `${projects.team}/released/**` },
      { type: "tag", value: "*-rc*", decoration: "excludes" },
      { type: "label", value: [`${prefix}-approved`], decoration: "matches" },
      { type: "resource", value: "image" },
    ],
    trigger: { type: "event_based" },
    replicate_deletion: true,
    override: true,
    speed: 1024,
    enabled: true,
  });
  const pull = {
    src_registry: { id },
    dest_namespace: projects.open,
    filters: [{ type: "name", value: "base/{alpine,debian}" }],
  };
  await api.create("/replication/policies", {
    ...pull,
    name: `${prefix}-pull`,
    trigger: { type: "scheduled", trigger_settings: { cron } },
    enabled: true,
  });
  await api.create("/replication/policies", {
    ...pull,
    name: `${prefix}-unused`,
    trigger: { type: "manual" },
    enabled: false,
  });
  return id;
}

/** Returns the ID of the team's project. */
async function fillProjects({ api, projects }: Filling, registryId: number): Promise<number> {
  const create = (name: string, fields: object) =>
    api.create("/projects", { project_name: name, ...fields });
  await create(projects.open, { metadata: { public: "true" }, storage_limit: -1 });
  await create(projects.cache, { registry_id: registryId, metadata: { proxy_speed_kb: "2048" } });
  const strictId = await create(projects.strict, {
    metadata: {
      auto_scan: "true",
      auto_sbom_generation: "true",
      enable_content_trust_cosign: "true",
      prevent_vul: "true",
      severity: "high",
    },
  });
  await api.send("PUT", `/projects/${projects.strict}`, {
    metadata: { reuse_sys_cve_allowlist: "false" },
    cve_allowlist: { project_id: strictId, items: [{ cve_id: "CVE-2023-44487" }] },
  });
  const teamId = await create(projects.team, { storage_limit: 20 * 2 ** 30 });
  await api.create("/labels", {
    name: "needs review",
    color: "#F52F22",
    scope: "p",
    project_id: teamId,
  });
  return teamId;
}

async function fillRules({ api, projects }: Filling, teamId: number): Promise<void> {
  const selectors = (repositories: string, tags: string, extras?: string) => ({
    scope_selectors: {
      repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: repositories }],
    },
    tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: tags, extras }],
  });
  const retain = (template: string, count: number, tags: string, untagged: boolean) => ({
    action: "retain",
    template,
    params: { [template]: count },
    ...selectors("**", tags, JSON.stringify({ untagged })),
  });
  await api.create("/retentions", {
    algorithm: "or",
    rules: [
      retain("latestPushedK", 3, "**", true),
      retain("nDaysSinceLastPull", 30, "v*", false),
      { ...retain("latestPulledN", 5, "**", false), disabled: true },
    ],
    trigger: { kind: "Schedule", settings: { cron } },
    scope: { level: "project", ref: teamId },
  });
  await api.create(`/projects/${projects.team}/immutabletagrules`, {
    action: "immutable",
    template: "immutable_template",
    ...selectors("**", "{release,stable}-*"),
  });
}

async function fillIntegrations(
  { api, prefix, projects, stub }: Filling,
  teamId: number,
): Promise<void> {
  const team = `/projects/${projects.team}`;
  await api.create(`${team}/webhook/policies`, {
    name: "deploy",
    description: "Starts a deployment",
    event_types: ["PUSH_ARTIFACT", "DELETE_ARTIFACT"],
    targets: [
      {
        type: "http",
        address: `${stub.url}/deploy`,
        auth_header: secrets.webhook,
        payload_format: "CloudEvents",
      },
    ],
    enabled: true,
  });
  await api.create(`${team}/webhook/policies`, {
    name: "chat",
    event_types: ["QUOTA_EXCEED", "SCANNING_FAILED"],
    targets: [{ type: "slack", address: `${stub.url}/chat`, skip_cert_verify: true }],
    enabled: false,
  });
  const scanner = await api.send("POST", "/scanners", {
    name: `${prefix}-scanner`,
    url: `${stub.url}/${prefix}`,
    auth: "Bearer",
    access_credential: secrets.scanner,
  });
  const uuid = scanner.headers.get("location")?.split("/").at(-1);
  await api.send("PUT", `/projects/${projects.strict}/scanner`, { uuid });
  await api.send("PUT", "/system/scanAll/schedule", { schedule: { type: "Custom", cron } });
  const instance = `${prefix}-dragonfly`;
  await api.send("POST", "/p2p/preheat/instances", {
    name: instance,
    vendor: "dragonfly",
    endpoint: `${stub.url}/${prefix}`,
    auth_mode: "OAUTH",
    auth_info: { token: secrets.preheat },
    enabled: true,
  });
  await api.send("POST", `${team}/preheat/policies`, {
    name: "releases",
    project_id: teamId,
    provider_id: (await api.read<{ id: number }>(`/p2p/preheat/instances/${instance}`)).id,
    filters: JSON.stringify([
      { type: "repository", value: "released/**" },
      { type: "tag", value: "v*" },
    ]),
    trigger: JSON.stringify({ type: "event_based", trigger_setting: { cron: "" } }),
    enabled: true,
  });
}

async function fillMembers({ api, prefix, projects }: Filling): Promise<Login[]> {
  const users: Login[] = [];
  const create = (name: string) => {
    const user = { username: `${prefix}-${name}`, password: `Password-of-${name}-1` };
    users.push(user);
    return api.create("/users", {
      ...user,
      email: `${user.username}@example.com`,
      realname: `Zoë ${name}`,
      comment: "Platform team",
    });
  };
  const members = `/projects/${projects.team}/members`;
  for (const [name, role] of Object.entries(roles)) {
    await api.create(members, { role_id: role, member_user: { user_id: await create(name) } });
  }
  await api.send("PUT", `/users/${await create("operator")}/sysadmin`, { sysadmin_flag: true });
  const oidcGroup = 3;
  const id = await api.create("/usergroups", {
    group_name: `${prefix}-engineers`,
    group_type: oidcGroup,
  });
  await api.create(members, { role_id: roles.developer, member_group: { id } });
  return users;
}

async function fillRobots({ api, prefix, projects }: Filling) {
  const allow = (namespace: string, resource: string, ...actions: string[]) => ({
    kind: namespace === "/" ? "system" : "project",
    namespace,
    access: actions.map((action) => ({ resource, action })),
  });
  const create = async (robot: object, disable = false): Promise<Login> => {
    const response = await api.send("POST", "/robots", robot);
    const { id, name, secret } = (await response.json()) as {
      id: number;
      name: string;
      secret: string;
    };
    if (disable) await api.send("PUT", `/robots/${id}`, { ...robot, name, disable });
    return { username: name, password: secret };
  };
  const inTeam = {
    level: "project",
    duration: 30,
    permissions: [allow(projects.team, "repository", "pull", "push")],
  };
  const robots = [
    await create({ ...inTeam, name: "ci", description: "Builds images" }),
    await create({
      name: `${prefix}-nodes`,
      level: "system",
      duration: -1,
      permissions: [allow("*", "repository", "pull"), allow("/", "project", "list")],
    }),
    await create({
      name: `${prefix}-release`,
      level: "system",
      duration: 365,
      permissions: [
        allow(projects.team, "repository", "pull", "list"),
        allow(projects.open, "tag", "create", "delete"),
      ],
    }),
  ];
  return { robots, disabledRobot: await create({ ...inTeam, name: "retired" }, true) };
}
