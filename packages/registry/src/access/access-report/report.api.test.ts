import { deepEqual, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { ok as success } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import { repositoryActions, roleIds } from "../../base/core/rbac.ts";
import { filterOf } from "../../base/core/repository-limit.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { type ApiAccessRow, accessCsvLine } from "../../base/schema/index.ts";
import { authorize } from "../api/authorization.ts";
import type { Context } from "../api/route.ts";
import { type Api, admin, check } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { directoryPassword, useMemoryProvider } from "../auth/testing/memory-provider.ts";
import { accessTokens } from "../logins/access-tokens.store.ts";
import { createUser } from "../users/users.store.ts";
import { recordsPerPage } from "./pages.api.ts";

const dayMs = 24 * 60 * 60_000;

async function send(api: Api, what: string, body?: object, authorization = admin) {
  const answer = await api.call(what.replace(" ", " /api/v2.0"), { body, authorization });
  ok(answer.status < 300, `${what}: ${answer.text}`);
  return answer.json;
}

async function report(api: Api, query = ""): Promise<ApiAccessRow[]> {
  const rows: ApiAccessRow[] = [];
  for (let next: string | undefined = `/api/v2.0/access-report?${query}`; next;) {
    const { json, headers } = await api.call(`GET ${next}`);
    rows.push(...json);
    next = /<(.*)>/.exec(headers.get("link") ?? "")?.[1];
  }
  return rows;
}

const rowOf = async (api: Api, name: string) =>
  (await report(api)).find((row) => row.name === name);

function grant(namespace: string, permissions: string, repositories?: string[]) {
  const pairs = permissions.split(" ").map((each) => each.split(":"));
  const access = pairs.map(([resource, action]) => ({ resource, action }));
  return { kind: namespace === "/" ? "system" : "project", namespace, access, repositories };
}

async function addRobot(api: Api, fields: object, creator = admin) {
  const permissions = [grant("team", "repository:push robot:create")];
  const body = { level: "project", duration: -1, permissions, ...fields };
  const { id, name, secret } = await send(api, "POST /robots", body, creator);
  return { id, name, authorization: basic(name, secret) };
}

/** Creates every kind of account and grant. Returns the credentials by their names in the report. */
async function populate(api: Api): Promise<Map<string, string | null>> {
  const logins = new Map<string, string | null>([
    ["visitor", null],
    ["admin", admin],
  ]);
  const join = (project: string, body: object) =>
    send(api, `POST /projects/${project}/members`, body);
  await send(api, "POST /projects", { project_name: "other" });
  const custom = await send(api, "POST /roles", {
    name: "cleaner",
    permissions: ["artifact:delete"],
  });
  const ann = await api.addUser("ann", "maintainer");
  const off = await api.addUser("off", "projectAdmin");
  logins.set("ann", ann.authorization).set("off", off.authorization);
  await join("other", {
    role_id: custom.id,
    member_user: { username: "ann" },
    repositories: ["web/**"],
  });

  const directory = await useMemoryProvider(api, "ldap");
  await send(api, "PUT /configurations", { ldap_group_admin_dn: "cn=ops" });
  directory.put("eve", { groups: [{ type: "ldap", dn: "cn=dev" }] });
  directory.put("boss", { admin: true });
  directory.put("left", { admin: true });
  for (const name of ["eve", "boss", "left"]) {
    logins.set(name, basic(name, directoryPassword));
    await send(api, "GET /users/current", undefined, basic(name, directoryPassword));
  }
  const [{ id }] = await send(api, "GET /usergroups?group_name=dev");
  await join("team", {
    role_id: roleIds.projectAdmin,
    member_group: { id },
    repositories: ["web/**"],
  });
  for (const username of ["eve", "left"])
    await join("team", { role_id: roleIds.guest, member_user: { username } });

  const tokens = {
    all: {},
    read: { read_only: true },
    one: { projects: ["other"] },
    old: { expires_in_days: 1 },
  };
  for (const user of ["admin", "ann", "off", "eve", "left"]) {
    for (const [name, limit] of Object.entries(tokens)) {
      const { secret } = await send(
        api,
        "POST /users/current/tokens",
        { name, ...limit },
        logins.get(user) ?? "",
      );
      logins.set(`${user}/${name}`, basic(user, secret));
    }
  }
  const wide = [
    grant("*", "repository:pull"),
    grant("other", "artifact:delete"),
    grant("/", "user:list"),
  ];
  for (const fields of [
    { name: "ci", duration: 2 ** 31 - 2 },
    { name: "old", duration: 1 },
    { name: "off", disable: true },
    { name: "web", permissions: [grant("team", "repository:push", ["web/**"])] },
    { name: "wide", level: "system", permissions: wide },
  ]) {
    const { name, authorization } = await addRobot(api, fields);
    logins.set(name, authorization);
  }
  await send(api, `PUT /users/${off.id}/disabled`, { disabled: true });
  directory.people.delete("id-left");
  api.pass(2 * dayMs);
  await api.auth.identify({ authorization: logins.get("left/all") ?? "", clientAddress: null });
  return logins;
}

/** Each of these separates two roles, or a limit from the whole project. */
const probes = [
  "tag:list",
  "member:list",
  "artifact:delete",
  "label:create",
  "robot:create",
] as const;

async function assertAgreement(api: Api, logins: Map<string, string | null>): Promise<void> {
  const rows = (await report(api)).filter(({ state }) => state === "active");
  const context = { store: api.store, auth: api.auth } as Context;
  for (const [name, authorization] of logins) {
    const caller = { authorization, clientAddress: null, origin: "", skipsChallenge: true };
    const login = await api.auth.identify(caller);
    if (authorization !== null)
      equal(
        rows.some((row) => row.name === name),
        login.ok,
        name,
      );
    if (!login.ok) continue;
    const shared = authorization === null ? ["anonymous"] : ["anonymous", "authenticated"];
    const own = rows.filter((row) => row.name === name || shared.includes(row.type));
    for (const repository of [
      "library/a",
      "team/a",
      "team/web/a",
      "other/a",
      "other/web/a",
    ] as RepositoryName[]) {
      const [project = ""] = repository.split("/");
      const listed = own
        .filter((row) => [project, "*"].includes(row.project ?? ""))
        .filter((row) => filterOf(row.repositories).has(repository))
        .flatMap((row) => [...row.actions, ...row.permissions]);
      for (const action of repositoryActions) {
        const real = await api.auth.check(caller, {
          type: "repository",
          repository,
          actions: [action],
        });
        equal(listed.includes(action), real.ok, `${name}: ${action} ${repository}`);
      }
      for (const permission of probes) {
        const asked = { identity: login.value, project, isName: true, repository };
        const real = await authorize(context, { project: permission }, asked);
        equal(listed.includes(permission), real.ok, `${name}: ${permission} ${repository}`);
      }
    }
  }
}

check("the report lists exactly what each credential is allowed, and its source", async (api) => {
  const logins = await populate(api);
  await assertAgreement(api, logins);
  const rows = await report(api);
  const sources = (name: string) =>
    rows
      .filter((row) => row.name === name)
      .map((row) => [row.project, row.via, row.group, row.role].filter(Boolean).join(" "));
  deepEqual(sources("eve"), ["team member guest", "team group cn=dev projectAdmin"]);
  deepEqual(sources("cn=dev"), ["team member projectAdmin"]);
  deepEqual(sources("cn=ops"), ["* administrator"]);
  deepEqual(sources("boss"), ["* administrator cn=ops"]);
  deepEqual(sources("ann/one"), ["other member cleaner"]);
  deepEqual(sources("eve/one"), ["none"]);
  deepEqual(sources("robot$wide"), ["* permissions", "other permissions", "system"]);
  deepEqual(await report(api, "page_size=3"), rows);
  deepEqual(
    await report(api, "project=other&page_size=2"),
    rows.filter(({ project }) => project === "other" || project === "*"),
  );

  await send(api, "PUT /projects/other", { metadata: { internal: "true" } });
  const few = [...logins].filter(([name]) =>
    ["visitor", "eve/read", "robot$team+ci"].includes(name),
  );
  await assertAgreement(api, new Map(few));
  await send(api, "PUT /configurations", { anonymous_access: false });
  const shared = (await report(api)).filter(({ via }) => via === "visibility");
  deepEqual(
    shared.map(({ type, project }) => `${type} ${project}`),
    ["authenticated library", "authenticated other"],
  );
  equal((await api.call("GET /api/v2.0/projects/library", { authorization: null })).status, 401);
});

check(
  "the report goes on past a full page and a damaged record, and refuses bad input",
  async (api) => {
    const blank = { email: "", realName: "", comment: "", admin: false, passwordHash: "" };
    for (let count = 0; count < recordsPerPage; count += 1) {
      await createUser(api.store, { ...blank, name: `user${count}`, actor: "admin", nowMs: 0 });
    }
    await runTransaction(api.store, async (transaction) => {
      transaction.put(accessTokens.key({ userId: 2, id: 1 }), Buffer.from("\x01{"));
      return success(null);
    });
    const rows = (await report(api)).filter(({ name }) => name.startsWith("user"));
    equal(rows.filter(({ state }) => state === "active").length, recordsPerPage);
    equal(rows.find(({ state }) => state === "damaged")?.name, "user0");
    for (const [query, status] of Object.entries({
      "cursor=9..0": 400,
      "cursor=x": 400,
      "project=A": 404,
    })) {
      equal((await api.call(`GET /api/v2.0/access-report?${query}`)).status, status);
    }
  },
);

check("only a valid login counts as a use, and it corrects a wrong clock's time", async (api) => {
  const ann = await api.addUser("ann", "projectAdmin");
  const robot = await addRobot(api, { name: "ci", duration: 900 }, ann.authorization);
  const use = async (authorization: string) => {
    api.auth.revalidate();
    await api.auth.identify({ authorization, clientAddress: null });
    await api.auth.uses.flush();
    return (await rowOf(api, robot.name))?.last_used_at;
  };
  const isNow = (time = "") => Math.abs(Date.parse(time) - api.env.clock.now()) < dayMs;
  equal(await use(basic(robot.name, "wrong")), undefined);
  const user = await rowOf(api, "ann");
  deepEqual([user?.creator, isNow(user?.last_used_at)], ["admin", true]);
  for (const days of [400, -400]) {
    api.pass(days * dayMs);
    ok(isNow(await use(robot.authorization)));
  }
  api.pass(900 * dayMs);
  ok(isNow((await rowOf(api, robot.name))?.expires_at));
});

check(
  "a deleted user's robots work until they are disabled, with those that they made",
  async (api) => {
    const ann = await api.addUser("ann", "projectAdmin");
    const first = await addRobot(api, { name: "first" }, ann.authorization);
    const second = await addRobot(api, { name: "second" }, first.authorization);
    const third = await addRobot(api, { name: "third" }, second.authorization);
    const others = await addRobot(api, { name: "others" });
    await send(api, `DELETE /robots/${second.id}`);
    equal((await rowOf(api, first.name))?.creator_inactive, false);
    await send(api, `DELETE /users/${ann.id}`);
    const row = await rowOf(api, first.name);
    deepEqual([row?.state, row?.creator, row?.creator_inactive], ["active", "ann", true]);

    const listed = (disabled: boolean) =>
      [first, third].map(({ id, name }) => ({ id, name, disabled }));
    deepEqual(await send(api, `GET /users/${ann.id}/robots`), listed(false));
    deepEqual(await send(api, `POST /users/${ann.id}/robots/disable`), listed(true));
    deepEqual(await send(api, `POST /users/${ann.id}/robots/disable`), []);
    for (const robot of [first, third, others]) {
      equal((await api.auth.identify({ ...robot, clientAddress: null })).ok, robot === others);
    }
    await send(api, `PATCH /robots/${others.id}`, {});
    const updates = await auditEntries(api, "resource_type=robot,operation=update");
    deepEqual(
      updates.map((entry) => entry.operation_description),
      ["first (disabled)", "third (disabled)", "others (new secret)"].map(
        (end) => `update robot: team+${end}`,
      ),
    );
  },
);

test("a name that looks like a formula stays text in the CSV", () => {
  const name = '=SUM(1);@x,"\n+2';
  const line = accessCsvLine({
    type: "group",
    name,
    state: "active",
    via: "none",
    actions: [],
    permissions: [],
  });
  match(line, /^"group","'=SUM\(1\);'@x,"" \+2","active",.*\r\n$/);
});
