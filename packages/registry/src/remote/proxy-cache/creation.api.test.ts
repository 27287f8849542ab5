// Who may create a proxy cache project.

import { equal, match } from "node:assert/strict";
import { check } from "../../access/api/testing/api-world.ts";

check("only an administrator can create a proxy cache project", async ({ call, addUser }) => {
  const ann = await addUser("ann");
  const create = (registryId: number) =>
    call("POST /api/v2.0/projects", {
      ...ann,
      body: { project_name: "hub", registry_id: registryId },
    });
  const refused = await create(1);
  equal(refused.status, 403);
  match(refused.text, /only administrators can create proxy cache projects/);
  equal((await create(0)).status, 201);
});
