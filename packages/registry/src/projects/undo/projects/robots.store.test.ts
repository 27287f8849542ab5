// The robots of a deleted project.

import { deepEqual, equal, ok } from "node:assert/strict";
import { basic } from "../../../access/auth/testing/auth-world.ts";
import { keptRobots } from "../../../access/robots/kept-robots.store.ts";
import { workloadRules } from "../../../access/workload-identity/tables.store.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { checkApi } from "../testing/restore-world.ts";

const robotOf = (name: string, namespace = "team") => ({
  name,
  level: "project",
  duration: 30,
  permissions: [
    { kind: "project", namespace, access: [{ resource: "repository", action: "list" }] },
  ],
});

checkApi("a restored project has the robots that it had at its deletion", async (api) => {
  const { store, must, ask, ended } = api;
  const { project_id: id } = await must("GET /projects/team");
  const ci = await must("POST /robots", robotOf("ci"));
  const gone = await must("POST /robots", robotOf("gone"));
  // More than one transaction moves.
  for (let n = 0; n < 17; n += 1)
    await must("POST /robots", { ...robotOf(`off${n}`), disable: true });
  await must(`DELETE /robots/${gone.id}`);
  const rules = Buffer.from('{"v":1,"rules":[]}');
  await store.transact(async (transaction) => transaction.put(workloadRules.key(ci.id), rules));
  const list = () => must(`GET /robots?page_size=50&q=Level%3Dproject,ProjectID%3D${id}`);
  const before = await list();
  const status = async (project: string) => {
    const login = basic(`robot$${project}+ci`, ci.secret);
    return (await ask(`GET /projects/${project}/repositories`, undefined, login)).status;
  };

  await must("DELETE /projects/team");
  equal((await ask(`GET /robots/${ci.id}`)).status, 404);
  await ended((await must(`POST /trash/projects/${id}/restore`, {})).job);
  deepEqual([before.length, await list(), await status("team")], [18, before, 200]);
  ok(await withSnapshot(store, (reader) => reader.get(workloadRules.key(ci.id))));

  // A new project of the same name gets none of them.
  await must("DELETE /projects/team");
  await must("POST /projects", { project_name: "team" });
  await must("POST /robots", robotOf("ci"));
  await ended((await must(`POST /trash/projects/${id}/restore`, { name: "old" })).job);
  deepEqual(
    [await status("old"), (await must(`GET /robots/${ci.id}`)).name],
    [200, "robot$old+ci"],
  );

  await must("DELETE /projects/old");
  await must(`DELETE /trash/projects/${id}`);
  const kept = keptRobots.range();
  deepEqual(await withSnapshot(store, (reader) => reader.scan(kept, { limit: 1 })), []);
});

checkApi(
  "disabling a user's robots includes those in the recycle bin",
  async ({ must, ask, ended }) => {
    const { project_id: id } = await must("GET /projects/team");
    const { user_id: user } = await must("GET /users/current");
    const ci = await must("POST /robots", robotOf("ci"));
    await must("DELETE /projects/team");
    const listed = (disabled: boolean) => [{ id: ci.id, name: ci.name, disabled }];
    deepEqual(await must(`GET /users/${user}/robots`), listed(false));
    deepEqual(await must(`POST /users/${user}/robots/disable`), listed(true));
    await ended((await must(`POST /trash/projects/${id}/restore`, {})).job);
    equal((await must(`GET /robots/${ci.id}`)).disable, true);
    const login = basic(ci.name, ci.secret);
    equal((await ask("GET /projects/team/repositories", undefined, login)).status, 401);
  },
);
