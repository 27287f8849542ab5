// Creates the accounts, projects and policies of an installation. Every list grows with `scale`.

import { generateKeyPairSync } from "node:crypto";

import { type Client, callApi, eachAtOnce } from "../registry/requests.ts";
import { passwordOf } from "./site.ts";

/** The servers that the installation calls. */
export interface Endpoints {
  /** An empty registry. */
  readonly replica: string;
  /** Accepts webhooks and preheats, and describes itself as a scanner. */
  readonly other: string;
}

/** The items of a long list in the small installation. They fill a page of the routes' calls. */
export const itemsOfList = 6;
/** A developer of `main`, and of no other project. */
export const member = "user-0";
export const cve = "CVE-2099-0001";

const atOnce = 8;
const developerRole = 2;
const yearly = "0 0 0 1 1 *";

export async function seedSettings(client: Client, scale: number, to: Endpoints): Promise<void> {
  const post = (path: string, body: object) => callApi(client, "POST", path, body);
  const times = (count: number, work: (at: number) => Promise<unknown>) =>
    eachAtOnce(count * scale, atOnce, work);
  const idOf = async (path: string) => (await callApi(client, "GET", path))[0].id;
  const addMember = (project: string, username: string) =>
    post(`projects/${project}/members`, { role_id: developerRole, member_user: { username } });
  const addRobot = (name: string, level: string, namespace: string) => {
    const access = [{ resource: "repository", action: "pull" }];
    return post("robots", { name, level, permissions: [{ kind: "project", namespace, access }] });
  };
  const webhook = (name: string, event: string) => ({
    name,
    enabled: true,
    event_types: [event],
    targets: [{ type: "http", address: to.other }],
  });
  async function addProject(name: string, isPublic: boolean): Promise<number> {
    const metadata = { public: String(isPublic), auto_scan: "true" };
    await post("projects", { project_name: name, metadata });
    const { project_id: ref } = await callApi(client, "GET", `projects/${name}`);
    await post("retentions", {
      algorithm: "or",
      rules: [{ action: "retain", template: "always", ...selecting("**") }],
      trigger: { kind: "Schedule", settings: { cron: yearly } },
      scope: { level: "project", ref },
    });
    return ref;
  }

  const main = await addProject("main", false);
  await times(itemsOfList, async (at) => {
    const [username, project] = [`user-${at}`, `project-${at}`];
    const email = `${username}@example.com`;
    await post("users", { username, email, realname: username, password: passwordOf(username) });
    await addMember("main", username);
    await addProject(project, at % itemsOfList === 1);
    if (username !== member) await addMember(project, username);
    await addRobot("ci", "project", project);
  });

  await post("projects/main/webhook/policies", webhook("first", "PUSH_ARTIFACT"));
  await post("system/webhook/policies", webhook("first", "DELETE_ARTIFACT"));
  await times(itemsOfList, async (at) => {
    await post("usergroups", { group_name: `group-${at}`, group_type: 3 });
    await post("labels", { name: `label-${at}`, scope: "g" });
    await post("labels", { name: `label-${at}`, scope: "p", project_id: main });
    await addRobot(`robot-${at}`, "system", `project-${at}`);
    await addRobot(`robot-${at}`, "project", "main");
  });
  await times(1, async (at) => {
    const name = `name-${at}`;
    await post("roles", { name, permissions: ["repository:pull"] });
    await post("users/current/tokens", { name });
    await post("projects/main/immutabletagrules", selecting(`release-${at}`));
    await post("projects/main/webhook/policies", webhook(name, "QUOTA_EXCEED"));
    await post("projects/main/vex", vexDocument(at));
    await post("scanners", { name, url: `${to.other}/${name}` });
    await callApi(client, "PUT", `overrides?name=library/${name}`);
    const key = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });
    for (const owner of ["system", "projects/main"]) {
      await post(`${owner}/signers`, { name, type: "key", public_key: key });
    }
  });

  const credential = { type: "basic", access_key: "admin", access_secret: passwordOf("admin") };
  await post("registries", { name: "first", type: "harbor", url: to.replica, credential });
  const dest_registry = { id: await idOf("registries") };
  const instance = { vendor: "dragonfly", endpoint: to.other, auth_mode: "NONE", enabled: true };
  await post("p2p/preheat/instances", { name: "first", ...instance });
  const provider_id = await idOf("p2p/preheat/instances?q=name=first");
  async function addPolicies(name: string, repositories: string): Promise<void> {
    const filters = [{ type: "name", value: repositories }];
    const trigger = { type: "manual" };
    await post("replication/policies", { name, enabled: true, dest_registry, trigger, filters });
    await post("projects/main/preheat/policies", {
      name,
      enabled: true,
      provider_id,
      trigger: JSON.stringify(trigger),
      filters: JSON.stringify([
        { type: "repository", value: "app" },
        { type: "tag", value: "v1*" },
      ]),
    });
  }
  await addPolicies("first", "main/app");
  await times(2, (at) => addPolicies(`policy-${at}`, `project-${at}/**`));
}

function selecting(tags: string): object {
  const repository = [{ kind: "doublestar", decoration: "repoMatches", pattern: "**" }];
  return {
    tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: tags }],
    scope_selectors: { repository },
  };
}

function vexDocument(at: number): object {
  const statement = {
    vulnerability: { name: `CVE-2098-${1000 + at}` },
    products: [{ "@id": "pkg:npm/base@1.0.0" }],
    status: "fixed",
  };
  return {
    "@context": "https://openvex.dev/ns/v0.2.0",
    "@id": `https://example.com/vex/${at}`,
    author: "example",
    timestamp: "2024-01-01T00:00:00Z",
    version: 1,
    statements: [statement],
  };
}
