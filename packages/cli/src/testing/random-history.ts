// Makes random calls to the management API, which create, change, rename and delete every kind of
// object that an export has. The server refuses many of them, which is part of the test.

import { generateKeyPairSync } from "node:crypto";
import type { RandomSource } from "@sampan/oci/testing";
import type { ServerClient } from "../admin/client/server-client.ts";
import { pushImage } from "./admin-session.ts";

type Item = Record<string, string>;

/** A list of the API. `body` gets the stored item for an update. */
interface Collection {
  readonly path: string;
  readonly query?: string;
  /** The field that addresses an item. */
  readonly id?: string;
  body(before?: Item): object | Promise<object>;
}

const words = ["shop", "library", "2024", "no", "a.b", "1e3", "null", "bot-1", "constructor"];
const texts = [
  ...words,
  "",
  "Shop",
  " padded ",
  "a: b #c",
  "*x",
  "ü/ß",
  "line\nbreak",
  "tab\t",
  "__proto__",
  "~",
  "<<",
  "x+y",
  "a,b",
  "😀".repeat(20),
  "'q\"",
  "0x10",
  "\u202eb",
  "long ".repeat(24),
];
const repositoryPatterns = [
  "**",
  "api",
  "shop/**",
  "{shop/a*,web}",
  "regex:shop/.*",
  "[s]hop/**",
  "library/**",
];
const tagPatterns = ["**", "v*", "1.10", "main.*", "rel-.*", "semver:>=1", "regex:v\\d+", "{a,b}"];
const crons = ["0 0 0 * * *", "0 30 2 1 1 *", "0 */5 * * * MON", "@weekly", "7 0 0 * * *"];

type Step = () => Promise<unknown>;
type Calls = ReturnType<typeof createCalls>;

function createCalls(server: ServerClient, random: RandomSource, endpoint: string) {
  const log: string[] = [];
  const one = <T>(items: readonly T[]) => items[random.int(items.length)] as T;
  const flag = () => random.int(2) === 0;
  const some = <T>(items: readonly T[]) => items.filter(flag);
  const someFields = (fields: object) => Object.fromEntries(some(Object.entries(fields)));
  const text = () => one(texts);

  async function send(method: "POST" | "PUT" | "PATCH" | "DELETE", path: string, body?: object) {
    const { status } = await server.send(method, `/api/v2.0${path}`, body);
    if (status < 300) log.push(`${method} ${path} ${JSON.stringify(body) ?? ""}`);
  }
  async function list(path: string): Promise<Item[]> {
    const { body } = await server.send(
      "GET",
      `/api/v2.0${path}${path.includes("?") ? "&" : "?"}page_size=100`,
    );
    return Array.isArray(body) ? body : [];
  }
  const any = async (path: string): Promise<Item> => one(await list(path)) ?? {};

  async function change({ path, query = "", id = "id", body }: Collection): Promise<void> {
    const item = one(await list(path + query));
    const action =
      item === undefined ? "POST" : one(["POST", "POST", "POST", "PUT", "PUT", "DELETE"] as const);
    if (action === "POST") return send(action, path, await body());
    const target = `${path}/${encodeURIComponent(item[id] ?? "")}`;
    return send(action, target, action === "PUT" ? await body(item) : undefined);
  }

  return {
    server,
    random,
    endpoint,
    log,
    one,
    flag,
    some,
    someFields,
    text,
    send,
    list,
    any,
    change,
  };
}

function createBodies({ random, endpoint, one, flag, some, someFields, text, list }: Calls) {
  const selectors = () => ({
    disabled: random.int(4) === 0,
    tag_selectors: [
      { kind: "doublestar", decoration: one(["matches", "excludes"]), pattern: one(tagPatterns) },
    ],
    scope_selectors: {
      repository: [
        {
          kind: "doublestar",
          decoration: one(["repoMatches", "repoExcludes"]),
          pattern: one(repositoryPatterns),
        },
      ],
    },
  });
  function retentionRule() {
    const template = one(["latestPushedK", "nDaysSinceLastPull", "always", "latestVersionK"]);
    return {
      action: "retain",
      template,
      params: template === "always" ? {} : { [template]: random.int(9) },
      ...selectors(),
    };
  }
  const policyMetadata = () =>
    someFields({
      auto_scan: String(flag()),
      prevent_vul: String(flag()),
      severity: one(["low", "high", "none"]),
      enable_content_trust_cosign: String(flag()),
      reuse_sys_cve_allowlist: String(flag()),
      prevent_vul_strict_coverage: String(flag()),
      prevent_vul_unrated: one(["auto", "allow", "block"]),
    });
  const allowlist = () => ({
    expires_at: one([null, 1, 4_000_000_000]),
    items: some(["CVE-2024-1", "cve-2020-22", "GHSA-abcd", " x "]).map((cve_id) => ({ cve_id })),
  });
  const webhook = () => ({
    name: text(),
    description: text(),
    enabled: flag(),
    event_types: some(["PUSH_ARTIFACT", "QUOTA_EXCEED", "TAG_RETENTION"]),
    targets: [
      {
        type: one(["http", "slack", "teams"]),
        address: `${endpoint}/${one(words)}`,
        ...someFields({ auth_header: "Bearer a", skip_cert_verify: true }),
      },
    ],
  });
  const signer = () => ({
    name: one([...words, text()]),
    type: "key",
    public_key: generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" }),
  });
  const limit = () => one([[], [], ["web/**"], ["api", "shop/**"]]);
  const grant = (namespace = "*") => ({
    kind: "project",
    namespace,
    repositories: limit(),
    access: [{ resource: "repository", action: one(["pull", "push"]) }],
  });
  const robot = (level: string, permissions: object[], before?: Item) => ({
    name: before?.["name"] ?? one(words),
    description: text(),
    disable: flag(),
    duration: one([-1, 1, 400]),
    level,
    permissions,
  });
  const trigger = () => ({
    type: one(["manual", "event_based", "scheduled"]),
    trigger_settings: { cron: one(crons) },
  });
  const projectNames = async () => some(await list("/projects")).map(({ name }) => name);

  return {
    selectors,
    retentionRule,
    policyMetadata,
    allowlist,
    webhook,
    signer,
    limit,
    grant,
    robot,
    trigger,
    projectNames,
  };
}

function systemSteps(calls: Calls): Step[] {
  const { one, flag, some, someFields, text, send, any, change } = calls;
  const { selectors, retentionRule, policyMetadata, allowlist, projectNames } = createBodies(calls);
  const changeProjects = () =>
    change({
      path: "/projects",
      id: "name",
      body: async (before) => ({
        ...(before ? {} : { project_name: one(words) }),
        ...someFields({
          public: flag(),
          storage_limit: one([-1, 1, 10 ** 9 + 1]),
          metadata: policyMetadata(),
        }),
        ...one([
          {},
          {},
          { cve_allowlist: allowlist() },
          { virtual_members: await projectNames() },
          {
            registry_id: before?.["registry_id"] ?? (await any("/registries"))["id"],
            mirror: flag(),
          },
          { metadata: someFields({ proxy_speed_kb: "5", trash_retention: one(["3d", "off"]) }) },
        ]),
      }),
    });

  return [
    changeProjects,
    changeProjects,
    changeProjects,
    () =>
      send(
        "PUT",
        "/configurations",
        someFields({
          robot_name_prefix: one(["bot-", "robot$", "a"]),
          storage_per_project: one([-1, 5000]),
          banner_message: text(),
          project_creation_restriction: one(["everyone", "adminonly"]),
          robot_token_duration: one([1, 30]),
        }),
      ),
    () => send("PUT", "/system/CVEAllowlist", allowlist()),
    () =>
      send("PUT", `/system/${one(["gc", "scanAll", "purgeaudit"])}/schedule`, {
        schedule: one([{ type: "None" }, { type: "Custom", cron: one(crons) }]),
        parameters: {
          delete_untagged: flag(),
          audit_retention_hour: one([1, 48]),
          include_event_types: "pull_artifact",
        },
      }),
    () =>
      send(
        "PUT",
        `/system/policies/${one(["defaults", "minimums"])}`,
        someFields({
          metadata: policyMetadata(),
          immutable_rules: some([selectors()]),
          retention_rules: some([retentionRule()]),
        }),
      ),
    () =>
      change({
        path: "/users",
        id: "user_id",
        body: () => ({
          username: one([one(words), text()]),
          email: `${one(words)}@example.com`,
          realname: text(),
          comment: text(),
          password: "Secret-word-1",
        }),
      }),
    async () =>
      send("PUT", `/users/${(await any("/users"))["user_id"]}/${one(["sysadmin", "disabled"])}`, {
        sysadmin_flag: flag(),
        disabled: flag(),
      }),
    () =>
      change({
        path: "/usergroups",
        body: () => ({
          group_name: one([text(), "cn=shop,dc=example"]),
          ...one([
            { group_type: 3 },
            { group_type: 1, ldap_group_dn: `CN=${one(words)}, dc=example` },
          ]),
        }),
      }),
    () =>
      change({
        path: "/roles",
        body: () => ({
          name: one([one(words), text()]),
          description: text(),
          permissions: some(["repository:push", "scan:create"]),
        }),
      }),
    () =>
      change({
        path: "/labels",
        query: "?scope=g",
        body: () => ({
          name: text(),
          description: text(),
          color: one(["", "#00AB9A"]),
          scope: "g",
        }),
      }),
  ];
}

function endpointSteps(calls: Calls): Step[] {
  const { random, endpoint, one, flag, some, someFields, text, send, any, change } = calls;
  const { webhook, signer, grant, robot, trigger } = createBodies(calls);
  return [
    () =>
      change({
        path: "/registries",
        body: () => ({
          name: text(),
          description: text(),
          type: one(["harbor", "docker-registry"]),
          url: endpoint,
          ...someFields({ credential: { access_key: text(), access_secret: "s" } }),
        }),
      }),
    () =>
      change({
        path: "/scanners",
        id: "uuid",
        body: () => ({
          name: text(),
          url: `${endpoint}/${one(words)}`,
          disabled: random.int(3) === 0,
        }),
      }),
    async () =>
      send("PATCH", `/scanners/${(await any("/scanners"))["uuid"]}`, { is_default: true }),
    () =>
      change({
        path: "/p2p/preheat/instances",
        id: "name",
        body: () => ({
          name: one([one(words), text()]),
          vendor: "dragonfly",
          endpoint: `${endpoint}/${one(words)}`,
          auth_mode: "NONE",
          enabled: flag(),
          default: flag(),
        }),
      }),
    () => change({ path: "/system/signers", id: "name", body: signer }),
    () => change({ path: "/system/webhook/policies", body: webhook }),
    () =>
      change({
        path: "/robots",
        body: async (before) =>
          robot("system", [(await any("/projects"))["name"], ...some(["*"])].map(grant), before),
      }),
    async () =>
      send("PUT", `/robots/${(await any("/robots"))["id"]}/workload-identities/${one(words)}`, {
        issuer: "https://127.0.0.1:1",
        audience: text(),
        claims: { sub: [text()] },
      }),
    () =>
      change({
        path: "/replication/policies",
        body: async () => ({
          name: text(),
          enabled: false,
          override: flag(),
          trigger: trigger(),
          deletion: flag(),
          speed: one([0, -1, 7]),
          [one(["src_registry", "dest_registry"])]: { id: (await any("/registries"))["id"] },
          ...someFields({
            dest_namespace: one(words),
            dest_namespace_replace_count: one([-1, 0, 2]),
          }),
          filters: some([
            { type: "name", value: one(repositoryPatterns) },
            { type: "tag", value: one(tagPatterns), decoration: one(["matches", "excludes"]) },
            { type: "label", value: [text()], decoration: one(["matches", "excludes"]) },
          ]),
        }),
      }),
  ];
}

function projectSteps(calls: Calls): ((path: string, project: Item) => Promise<unknown>)[] {
  const { server, one, some, text, send, any, change } = calls;
  const { selectors, retentionRule, webhook, signer, limit, grant, robot } = createBodies(calls);
  return [
    // These names justify the patterns that look like mistakes. A proxy cache refuses the push.
    (_, { name }) =>
      pushImage(server.url, `${name}/${name}/api`, one(["main.1", "rel-.1"])).catch(() => {}),
    (path) =>
      change({
        path: `${path}/members`,
        body: async () => ({
          role_id: (await any("/roles"))["id"],
          repositories: limit(),
          ...one([
            { member_user: { user_id: (await any("/users"))["user_id"] } },
            { member_group: { id: (await any("/usergroups"))["id"] } },
          ]),
        }),
      }),
    (_, { name, project_id }) =>
      change({
        path: "/robots",
        query: `?q=Level=project,ProjectID=${project_id}`,
        body: (before) => robot("project", [grant(name)], before),
      }),
    (_, { project_id }) =>
      change({
        path: "/labels",
        query: `?scope=p&project_id=${project_id}`,
        body: () => ({ name: text(), scope: "p", project_id }),
      }),
    (path) => change({ path: `${path}/signers`, id: "name", body: signer }),
    (path) => change({ path: `${path}/immutabletagrules`, body: selectors }),
    (path) => change({ path: `${path}/webhook/policies`, body: webhook }),
    async (path) => send("PUT", `${path}/scanner`, { uuid: (await any("/scanners"))["uuid"] }),
    async (_, { project_id, metadata }) => {
      const id = (metadata as unknown as Item)["retention_id"];
      const rules = some([
        retentionRule(),
        retentionRule(),
        { ...retentionRule(), labels: [(await any("/labels?scope=g"))["name"]] },
      ]);
      const policy = {
        algorithm: "or",
        rules,
        trigger: { kind: "Schedule", settings: { cron: one(["", "0 0 0 1 1 *"]) } },
        scope: { level: "project", ref: project_id },
      };
      await (id
        ? send(one(["PUT", "PUT", "DELETE"]), `/retentions/${id}`, policy)
        : send("POST", "/retentions", policy));
    },
    (path) =>
      change({
        path: `${path}/preheat/policies`,
        id: "name",
        body: async () => ({
          name: one(words),
          enabled: false,
          provider_id: (await any("/p2p/preheat/instances"))["id"],
          trigger: JSON.stringify({
            type: one(["manual", "event_based", "scheduled"]),
            trigger_setting: { cron: one(crons) },
          }),
          filters: JSON.stringify([
            { type: "repository", value: one(repositoryPatterns) },
            { type: "tag", value: one(tagPatterns) },
          ]),
        }),
      }),
  ];
}

/** `endpoint` is the URL of a server that accepts every request. Returns the calls that succeeded. */
export async function runHistory(
  server: ServerClient,
  random: RandomSource,
  endpoint: string,
  steps: number,
): Promise<string[]> {
  const calls = createCalls(server, random, endpoint);
  const { one, list, log } = calls;
  const inSystem = [...systemSteps(calls), ...endpointSteps(calls)];
  const inProject = projectSteps(calls);
  for (let step = 0; step < steps; step += 1) {
    const project = random.int(5) < 2 ? one(await list("/projects")) : undefined;
    await (project ? one(inProject)(`/projects/${project["name"]}`, project) : one(inSystem)());
  }
  return log;
}
