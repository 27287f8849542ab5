// Many concurrent clients that run the same operation on neighbouring records must all succeed.

import assert from "node:assert/strict";
import test from "node:test";
import type { Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { addMember } from "../access/members/members.store.ts";
import { createUser } from "../access/users/users.store.ts";
import type { ProjectName } from "../base/core/project-name.ts";
import { startExecution } from "../base/jobs/executions.ts";
import { setSchedule } from "../base/jobs/schedules.ts";
import {
  nowMs,
  pushImage,
  pushManifest,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../base/meta/testing/meta-world.ts";
import { deleteManifest, deleteTag } from "./manifests/manifest-removal.ts";
import { createTag } from "./tags/tag-creation.ts";

const crowd = Array.from({ length: 32 }, (_, number) => number);
const by = { actor: "t", nowMs };
const app = repository("library/app");
const project = "library" as ProjectName;
const shared = testImage("shared");
const other = testImage("other");
/** Every index contains the shared image. */
const indexes = crowd.map((number) =>
  testIndex(Array.from({ length: number + 1 }, (_, place) => (place === 0 ? shared : other))),
);

async function prepare(store: Store): Promise<void> {
  for (const image of [shared, other]) await pushImage(store, app, image);
  for (const index of indexes) value(await pushManifest(store, app, index));
  value(
    await pushManifest(
      store,
      app,
      shared,
      crowd.map((number) => `old${number}`),
    ),
  );
  for (const number of crowd) {
    const person = { name: `u${number}`, email: "", realName: "", comment: "", admin: false };
    value(await createUser(store, { ...person, passwordHash: "", ...by }));
  }
}

type Operation = (
  store: Store,
  number: number,
) => Promise<Result<unknown, { readonly code: string }>>;

const operations: Readonly<Record<string, Operation>> = {
  "give an artifact a tag": (store, number) =>
    createTag(store, { repository: app, digest: shared.digest, tag: tag(`t${number}`), ...by }),
  "take a tag from an index's child": (store, number) =>
    deleteTag(store, { repository: app, tag: tag(`old${number}`), ...by }),
  "delete indexes that share a child": (store, number) => {
    const { digest } = indexes[number] as TestManifest;
    return deleteManifest(store, { repository: app, digest, ...by });
  },
  "join a project": (store, number) =>
    // The first user is the administrator.
    addMember(store, { project, userId: number + 2, role: "guest", ...by }),
  "begin a job": (store) => {
    const vendor = { type: "JOB", id: 0 };
    const tasks = [{ kind: "JOB", parameters: {} }];
    return startExecution(store, { vendor, trigger: "MANUAL", attributes: {}, tasks, ...by });
  },
  "set a schedule": (store, number) => {
    const vendor = { type: "JOB", id: number };
    const daily = { type: "Daily", cron: "0 0 0 * * *", kind: "JOB", parameters: {} };
    return setSchedule(store, { vendor, ...daily, ...by });
  },
};

for (const [name, operation] of Object.entries(operations)) {
  test(`a crowd may ${name}`, () =>
    withMeta({}, async ({ calm }) => {
      await prepare(calm);
      const results = await Promise.all(crowd.map((number) => operation(calm, number)));
      assert.deepEqual(
        results.filter(({ ok }) => !ok),
        [],
      );
    }));
}
