import { deepEqual, equal } from "node:assert/strict";
import { check } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { createCursor, cursors } from "../../base/events/cursors.ts";
import { isExcluded } from "../../base/events/exclusions.ts";
import { readEvents } from "../../base/events/log.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { sweepExcluded } from "./excluded-events.job.ts";

check(
  "a disabled type is in no list, and is deleted only after consumers have read it",
  async (api) => {
    const { env, store } = api;
    const create = (name: string) =>
      api.call("POST /api/v2.0/projects", { body: { project_name: name } });
    const disable = async (types: string) => {
      api.pass(10);
      const body = { disabled_audit_log_event_types: types };
      equal((await api.call("PUT /api/v2.0/configurations", { body })).status, 200);
    };
    const resources = async (q: string) =>
      (await auditEntries(api, q)).map((each) => each.resource);
    await create("early");
    const before = await resources("");
    await store.transact((transaction) => createCursor(transaction, "slow"));
    await create("pending");
    await disable("update_configuration, Create_Project");
    await create("hidden");
    await resources("");
    await disable("");
    await create("late");

    const change = "disabled_audit_log_event_types";
    const expected = [...before, "pending", change, change, "late"];
    const expectLists = async () => {
      deepEqual(await resources(""), expected);
      deepEqual(await resources("resource=~hidden"), []);
      deepEqual((await resources("operation=create")).slice(-3), ["early", "pending", "late"]);
      deepEqual((await api.call("GET /api/v2.0/projects/hidden/logs")).json ?? [], []);
      const { json } = await api.call("GET /api/v2.0/auditlog-exts?page=2&page_size=3");
      deepEqual(
        json.map(({ resource }: { resource: string }) => resource),
        expected.toReversed().slice(3, 6),
      );
      equal((await api.call("GET /api/v2.0/audit/verify")).json.broken, null);
    };
    const countAfterSweep = async () => {
      await sweepExcluded(env, store, new AbortController().signal);
      const { events } = await withSnapshot(store, (at) =>
        readEvents(at, { after: 0, limit: 100 }),
      );
      return events.filter(isExcluded).length;
    };
    await expectLists();
    deepEqual([await countAfterSweep(), await countAfterSweep()], [1, 1]);
    await store.transact(async (transaction) => cursors.delete(transaction, "slow"));
    equal(await countAfterSweep(), 0);
    await expectLists();
  },
);
