// Filters and sorts of users, robots and audit entries, with the fields that Harbor accepts.

import { deepEqual, equal } from "node:assert/strict";
import { type Api, check, type Given } from "../api/testing/api-world.ts";
import { auditEntries } from "../api/testing/audit-entries.ts";

/** Returns a function that lists the path with a query, and returns one field of each item. */
function lister({ call }: Api, path: string, field: string) {
  return async (query: Record<string, string>, by: Given = {}): Promise<string[]> => {
    const response = await call(`GET /api/v2.0/${path}?${new URLSearchParams(query)}`, by);
    equal(response.status, 200, response.text);
    return response.json.map((item: Record<string, string>) => item[field]);
  };
}

check("users are searched ignoring case, and filtered by Harbor's fields", async (api) => {
  const ann = await api.addUser("Ann");
  await api.addUser("joanna");
  const list = lister(api, "users", "username");
  const search = lister(api, "users/search", "username");
  deepEqual(await list({ q: "username=~aNN" }), ["Ann", "joanna"]);
  deepEqual(await list({ email: "JOANNA@" }), ["joanna"]);
  deepEqual(await list({ q: "username=ann" }), []);
  deepEqual(await list({ q: "username_or_email=joanna@example.com,deleted=false" }), ["joanna"]);
  deepEqual(await list({ sort: "-sysadmin_flag,-user_id" }), ["admin", "joanna", "Ann"]);
  deepEqual(await list({ q: "creation_time=[2000-01-01T00:00:00~]" }), []);
  deepEqual(await search({ username: "ANN" }, ann), ["Ann", "joanna"]);
  deepEqual(await search({ username: "ANN", q: "email=~joanna" }, ann), ["Ann", "joanna"]);
});

check("robots are searched ignoring case, and filtered by Harbor's fields", async (api) => {
  const permissions = [
    { kind: "system", namespace: "/", access: [{ resource: "user", action: "list" }] },
  ];
  for (const [name, duration] of Object.entries({ build: 30, deploy: 5, mirror: -1 })) {
    const body = { name, duration, level: "system", permissions };
    await api.call("POST /api/v2.0/robots", { body });
  }
  const list = lister(api, "robots", "name");
  deepEqual(await list({ q: "name=~DEP" }), ["robot$deploy"]);
  deepEqual(await list({ q: "duration=[10~],creator_type=local" }), ["robot$build"]);
  deepEqual(await list({ q: "ExpiresAt=-1,disabled=false" }), ["robot$mirror"]);
  deepEqual(await list({ sort: "expiresat" }), ["robot$mirror", "robot$deploy", "robot$build"]);
});

check("audit entries are searched ignoring case, and sorted by Harbor's fields", async (api) => {
  for (const name of ["Cy", "Al", "Bo"]) await api.addUser(name);
  const head = await api.addUser("head", "projectAdmin");
  await auditEntries(api, "");
  const list = lister(api, "auditlog-exts", "resource");
  const q = "resource_type=user,resource={Al Bo Cy}";
  deepEqual(await list({ q: "resource=~cY,username=~ADM,op_result=true" }), ["Cy"]);
  deepEqual(await list({ q, sort: "op_time" }), ["Cy", "Al", "Bo"]);
  deepEqual(await list({ q, sort: "op_time", page: "2", page_size: "2" }), ["Bo"]);
  deepEqual(await list({ q, sort: "op_time", page: "3", page_size: "2" }), []);
  deepEqual(await list({ q, sort: "-resource" }), ["Cy", "Bo", "Al"]);
  deepEqual(await list({ q, sort: "unknown" }), ["Bo", "Al", "Cy"]);
  deepEqual(await list({ q: `${q},op_time__gt=2000-01-01` }), []);
  deepEqual(await list({ q: "resource_type=user", sort: "id", page: "9" }), []);
  deepEqual(await list({ q: "project_id=2" }), ["team/head", "team"]);
  deepEqual(await list({ q: "project_id=1" }, head), []);
});
