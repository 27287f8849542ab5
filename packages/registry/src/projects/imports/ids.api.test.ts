import { deepEqual, equal } from "node:assert/strict";
import { type Api, check } from "../../access/api/testing/api-world.ts";

const members = "/api/v2.0/projects/library/members";

async function reserve(api: Api, kind: string, objects: object[], more: object = {}) {
  const body = { source: "old", kind, highest: 9, objects, ...more };
  return (await api.call("PUT /api/v2.0/imports/ids", { body })).json.states;
}

async function create(api: Api, path: string, body: object): Promise<number> {
  const { headers } = await api.call(`POST ${path}`, { body });
  return Number(headers.get("location")?.split("/").at(-1));
}

const addLabel = (api: Api, name: string) => create(api, "/api/v2.0/labels", { name, scope: "g" });

check(
  "a reserved ID is given out once, and other objects stay clear of the source's",
  async (api) => {
    const labels = [1, 2, 7].map((id) => ({ id: String(id), name: `label-${id}` }));
    deepEqual(await reserve(api, "label", labels, { dry_run: true }), Array(3).fill("reserved"));
    equal(await addLabel(api, "label-7"), 1);
    await api.call("DELETE /api/v2.0/labels/1");
    deepEqual(await reserve(api, "label", labels), ["taken", "reserved", "reserved"]);
    deepEqual([await addLabel(api, "own"), await addLabel(api, "label-7")], [2_000_001, 7]);
    await api.call("DELETE /api/v2.0/labels/7");
    deepEqual(await reserve(api, "label", labels), ["taken", "reserved", "used"]);
    equal(await addLabel(api, "label-7"), 2_000_003);
    deepEqual(await reserve(api, "label", labels, { source: "other" }), Array(3).fill("taken"));
  },
);

check("a member keeps its reserved ID, which no user's own ID can hide", async (api) => {
  const add = async (username: string) => {
    const user = {
      username,
      realname: username,
      email: `${username}@example.com`,
      password: "Secret-123",
    };
    await create(api, "/api/v2.0/users", user);
    return create(api, members, { role_id: 3, member_user: { username } });
  };
  await reserve(api, "member", [{ id: "3", project: "library", name: "alice" }]);
  deepEqual([await add("alice"), await add("bob")], [3, 400_000_003]);
  await api.call(`PUT ${members}/3`, { body: { role_id: 2 } });
  const { entity_name, role_id } = (await api.call(`GET ${members}/3`)).json;
  deepEqual([entity_name, role_id], ["alice", 2]);
  equal((await api.call(`DELETE ${members}/2`)).status, 404);
});
