// Custom roles, and the members that have them.

import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import test from "node:test";
import { type Api, admin, check } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";
import { makeCustomMember, withRegistry } from "../api/testing/matrix-world.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { revalidateMs } from "../auth/verification/credential-cache.ts";

const members = "/projects/team/members";

function clientOf({ call }: Api, authorization = admin) {
  const ask = async (status: number, what: string, body?: object) => {
    const answer = await call(what.replace(" ", " /api/v2.0"), { body, authorization });
    equal(answer.status, status, `${what}: ${answer.text}`);
    return status < 300 ? answer.json : answer.json.errors[0].message;
  };
  return {
    ask,
    define: async (name: string, ...permissions: string[]): Promise<number> =>
      (await ask(201, "POST /roles", { name, permissions })).id,
    add: (status: number, username: string, role_id: number, repositories?: string[]) =>
      ask(status, `POST ${members}`, { role_id, member_user: { username }, repositories }),
  };
}

check(
  "a role is shown with its members, and is deleted only after the last of them",
  async (api) => {
    const { ask, define, add } = clientOf(api);
    const ann = await api.addUser("ann");
    const id = await define("pusher", "repository:push");
    await add(201, "ann", id, ["web/**"]);
    await ask(200, "PUT /configurations", { auth_mode: "oidc_auth" });
    await ask(201, "POST /projects/library/members", {
      role_id: id,
      member_group: { group_name: "qa" },
    });
    const { permissions } = await ask(200, `PUT /roles/${id}`, { name: "shipper" });
    deepEqual(permissions, [
      "project:read",
      "repository:create",
      "repository:pull",
      "repository:push",
    ]);
    equal((await ask(200, `GET ${members}`))[0].role_name, "shipper");
    equal((await ask(200, "GET /projects/team/summary")).custom_role_count, 1);
    equal(
      (await clientOf(api, ann.authorization).ask(200, "GET /projects/team")).current_user_role_id,
      id,
    );

    match(await ask(412, `DELETE /roles/${id}`), /members of library, team have it/);
    await ask(200, `PUT ${members}/${ann.id}`, { role_id: 3 });
    deepEqual((await ask(200, `GET ${members}/${ann.id}`)).repositories, ["web/**"]);
    await ask(412, `DELETE /roles/${id}`);
    await ask(200, "DELETE /usergroups/1");
    await ask(200, `DELETE /roles/${id}`);
    notEqual(await define("shipper", "log:list"), id);
    await ask(400, `PUT ${members}/${ann.id}`, { role_id: id });
    const changes = await auditEntries(api, "operation=update,resource_type={role member}");
    deepEqual(
      changes.map((each) => each.operation_description),
      ["update role: shipper (was pusher)", "update member: team/ann (guest in web/**)"],
    );
    const entries = await auditEntries(api, "resource_type=role");
    deepEqual(
      entries.map(({ operation }) => operation),
      ["create", "update", "delete", "create"],
    );
  },
);

check("an invalid role or limit is refused with the reason", async (api) => {
  const { ask, define, add } = clientOf(api);
  const id = await define("one", "log:list");
  await define("two", "log:list");
  for (const [status, fields, reason] of [
    [400, { name: "project_admin" }, /built-in/],
    [400, { name: "7" }, /start with a letter/],
    [400, { permissions: [] }, /needs permissions/],
    [400, { permissions: ["tag:push"] }, /use tag:create/],
    [400, { permissions: ["user:create"] }, /cannot have/],
    [409, { name: "two" }, /already exists/],
  ] as const) {
    match(
      await ask(status, "POST /roles", { name: "new", permissions: ["tag:list"], ...fields }),
      reason,
    );
    match(await ask(status, `PUT /roles/${id}`, fields), reason);
  }
  match(await ask(400, "PUT /roles/2", {}), /built in/);
  match(await ask(400, "DELETE /roles/2"), /built in/);
  await ask(404, "DELETE /roles/99999999999");
  await add(400, "admin", -1);
  match(await add(400, "admin", id, ["regex:.*"]), /only wildcards/);
});

check(
  "a manager neither gives more than it has, nor changes a member who has more",
  async (api) => {
    const root = clientOf(api);
    const [ann, bob, head] = [
      await api.addUser("ann"),
      await api.addUser("bob"),
      await api.addUser("head", "projectAdmin"),
    ];
    const puller = await root.define("puller", "repository:pull");
    await root.add(
      201,
      "ann",
      await root.define(
        "manager",
        "member:create",
        "member:update",
        "member:delete",
        "repository:pull",
      ),
    );
    const { ask, add } = clientOf(api, ann.authorization);
    match(
      await add(403, "bob", await root.define("auditor", "log:list")),
      /role auditor: ann lacks .* log:list/,
    );
    await add(201, "bob", puller);
    await ask(403, `PUT ${members}/${ann.id}`, { role_id: 1 });
    match(
      await ask(403, `PUT ${members}/${head.id}`, { role_id: puller }),
      /cannot change this member/,
    );
    await ask(403, `DELETE ${members}/${head.id}`);
    await ask(200, `DELETE ${members}/${bob.id}`);

    const access = [
      { resource: "member", action: "create" },
      { resource: "member", action: "update" },
      { resource: "project", action: "read" },
    ];
    const permissions = [{ kind: "project", namespace: "team", access }];
    const robot = await root.ask(201, "POST /robots", {
      name: "hr",
      level: "project",
      duration: -1,
      permissions,
    });
    const asRobot = clientOf(api, basic(robot.name, robot.secret));
    await asRobot.ask(200, `PUT ${members}/${head.id}`, {
      role_id: await root.define("idle", "project:read"),
    });
    await asRobot.add(403, "bob", await root.define("renewer", "robot:update"));
  },
);

check(
  "a member cannot remove administrators or publish the project through a robot",
  async (api) => {
    const root = clientOf(api);
    const { ask } = clientOf(api, (await api.addUser("ann")).authorization);
    await root.add(
      201,
      "ann",
      await root.define(
        "ops",
        "robot:create",
        "robot:update",
        "member:delete",
        "member:update",
        "project:update",
      ),
    );
    for (const [resource, action] of [
      ["member", "delete"],
      ["member", "update"],
      ["project", "update"],
    ]) {
      const permissions = [{ kind: "project", namespace: "team", access: [{ resource, action }] }];
      const robot = { name: `${resource}-${action}`, level: "project", permissions };
      await ask(403, "POST /robots", robot);
      await ask(403, `PATCH /robots/${(await root.ask(201, "POST /robots", robot)).id}`, {});
    }
  },
);

check("a role is never both given and deleted", async (api) => {
  for (const name of ["ann", "bob", "cat"]) {
    const { id: user_id } = await api.addUser(name);
    const role_id = await clientOf(api).define(name, "log:list");
    const answers = await Promise.all([
      api.call(`POST /api/v2.0${members}`, { body: { role_id, member_user: { user_id } } }),
      api.call(`DELETE /api/v2.0/roles/${role_id}`),
    ]);
    match(answers.map(({ status }) => status).join(), /^(201,412|400,200)$/);
  }
});

test("a role that another process changed applies to an issued token", () =>
  withRegistry(async (world) => {
    const get = (path: string, login: string) =>
      world.send({ method: "GET", path, body: null }, login);
    const memberWith = await makeCustomMember(world);
    const issued = await get(
      "/service/token?scope=repository:team/app:pull",
      await memberWith(["repository:pull"]),
    );
    const pull = () => get("/v2/team/app/manifests/v1", `Bearer ${JSON.parse(issued.text).token}`);
    equal((await pull()).status, 200);
    await memberWith(["log:list"]);
    world.pass(2 * revalidateMs);
    equal((await pull()).status, 401);
  }));
