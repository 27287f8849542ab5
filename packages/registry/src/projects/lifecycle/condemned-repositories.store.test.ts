import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { overriding } from "../../base/blobs/overriding.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { repositoryRecords } from "../../content/repositories/repositories.ts";
import {
  condemnRepository,
  deleteRepository,
} from "../../content/repositories/repository-deletion.store.ts";
import { sweepRepositories } from "./condemned-repositories.store.ts";

test("only a repository that is empty, and unchanged since the wait began, loses its record", (t) =>
  withMeta({}, async ({ env, store, calm, read }) => {
    const of = (name: string) => ({
      repository: repository(`library/${name}`),
      actor: "ann",
      nowMs: env.clock.now(),
    });
    const push = (name: string) => pushImage(calm, of(name).repository, testImage(name), ["v1"]);
    const staying = ["again", "live", "revived", "unfinished"];
    for (const name of [...staying, "gone"]) await push(name);
    for (const name of ["again", "gone", "revived"]) value(await deleteRepository(calm, of(name)));
    value(await condemnRepository(calm, of("unfinished")));
    const outlive = async () => {
      for (const name of ["again", "revived"]) await push(name);
      value(await deleteRepository(calm, of("again")));
    };
    await sweepRepositories(overriding(store, { outlive }), t.signal);
    const left = await read((reader) => entriesOf(reader, repositoryRecords.prefix));
    deepEqual(
      left.map(({ key }) => repositoryRecords.idOf(key)),
      staying.map((name) => `library/${name}`),
    );
  }));
