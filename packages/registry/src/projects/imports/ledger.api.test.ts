// The import ledger over HTTP.

import assert from "node:assert/strict";
import { check } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";

const path = "/api/v2.0/system/import-ledger";

check("entries are written, listed after a key, and deleted", async ({ call }) => {
  const write = async (...entries: unknown[]) =>
    (await call(`PUT ${path}`, { body: { entries } })).status;
  const [a, ab, b] = ["a", "a/b", "b"].map((key) => ({ key, value: `é ${key}` }));
  assert.equal(await write(b, ab, a), 200);
  assert.deepEqual((await call(`GET ${path}?after=a`)).json.entries, [ab, b]);
  assert.equal(await write({ key: "a/b", value: null }), 200);
  for (const key of ["", "a\0", "a".repeat(513)]) {
    assert.ok([400, 422].includes(await write(ab, { key, value: "" })));
  }
  assert.deepEqual((await call(`GET ${path}`)).json.entries, [a, b]);
});

check("the backlog has the unlogged events from before a timestamp", async (api) => {
  const create = (project_name: string) =>
    api.call("POST /api/v2.0/projects", { body: { project_name } });
  await create("early");
  const { before, pending } = (await api.call(`GET ${path}/backlog`)).json;
  assert.equal(pending, true);
  await auditEntries(api, "");
  await create("late");
  assert.equal((await api.call(`GET ${path}/backlog?before=${before}`)).json.pending, false);
});
