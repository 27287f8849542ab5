import { equal, match, notEqual } from "node:assert/strict";
import { basic } from "../auth/testing/auth-world.ts";
import { check } from "./testing/api-world.ts";

const team = "/api/v2.0/projects/team";

check("a field that has no effect is named in a warning, unless it is off", async ({ call }) => {
  const gc = (parameters: object) => ({
    schedule: { type: "Daily", cron: "0 0 0 * * *" },
    parameters,
  });
  // Terraform always sends these.
  const metadata = { proxy_speed_kb: "-1", proxy_cache_local_on_not_found: "false" };
  const rule = {
    priority: 3,
    tag_selectors: [{ pattern: "v*" }],
    scope_selectors: { repository: [{ pattern: "**" }] },
  };
  const rows: [what: string, body: object | undefined, warning: RegExp][] = [
    [`PUT ${team}`, { project_name: "team", storage_limit: -1, registry_id: 0, metadata }, /^$/],
    [`PUT ${team}`, { project_name: "other" }, /^299 - "not applied: project_name: [^"]+"$/],
    [`PUT ${team}`, { metadata: { 'a"\n': "1" } }, /metadata a\?\? is unknown/],
    ["POST /api/v2.0/projects", { project_name: "a", retention_days: 0 }, /retention_days/],
    ["POST /api/v2.0/projects", { project_name: "b", retention_days: null }, /^$/],
    [`POST ${team}/metadatas/`, { proxy_speed_kb: "5" }, /only to proxy cache projects/],
    [`POST ${team}/immutabletagrules`, rule, /priority/],
    ["PUT /api/v2.0/system/gc/schedule", gc({ workers: 1, delete_untagged: true }), /^$/],
    ["PUT /api/v2.0/system/gc/schedule", gc({ workers: 4, dryrun: true }), /workers.*dryrun/],
    ["PUT /api/v2.0/configurations", { scan_all_policy: { type: "none" } }, /^$/],
    ["PUT /api/v2.0/configurations", { scan_all_policy: { type: "daily" } }, /scan_all_policy/],
  ];
  for (const [what, body, warning] of rows) {
    const { status, headers, text } = await call(what, { body });
    equal(status < 300, true, `${what}: ${text}`);
    match(headers.get("warning") ?? "", warning, what);
  }
});

check("an update applies the storage limit of an administrator only", async ({ call, addUser }) => {
  const limit = async () => (await call(`GET ${team}/summary`)).json.quota.hard.storage;
  await call(`PUT ${team}`, { body: { storage_limit: 1_000 } });
  equal(await limit(), 1_000);
  equal((await call(`PUT ${team}`, { body: { storage_limit: 0 } })).status, 200);
  const ann = await addUser("ann", "projectAdmin");
  const answers = [
    await call(`PUT ${team}`, { ...ann, body: { storage_limit: 5_000 } }),
    await call("POST /api/v2.0/projects", {
      ...ann,
      body: { project_name: "a", storage_limit: 5 },
    }),
  ];
  for (const { headers } of answers) match(headers.get("warning") ?? "", /storage_limit/);
  equal(await limit(), 1_000);
});

check("a new robot gets the requested secret, unless that is weak", async ({ call }) => {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  const create = (name: string, secret: string) =>
    call("POST /api/v2.0/robots", { body: { name, secret, level: "project", permissions } });
  equal((await create("one", "Chosen-secret-1")).json.secret, "Chosen-secret-1");
  const authorization = basic("robot$team+one", "Chosen-secret-1");
  equal((await call("GET /service/token", { authorization })).status, 200);
  const weak = await create("two", "weak");
  notEqual(weak.json.secret, "weak");
  match(weak.headers.get("warning") ?? "", /8 to 128 characters/);
});
