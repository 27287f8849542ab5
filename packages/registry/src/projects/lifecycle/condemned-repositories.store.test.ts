import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { overriding } from "../../blobs/overriding.ts";
import { repositoryRecords } from "../../content/repositories/repositories.ts";
import { entriesOf } from "../../meta/testing/invariants.ts";
import {
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../meta/testing/meta-world.ts";
import { sweepRepositories } from "./condemned-repositories.store.ts";
import { condemnRepository, deleteRepository } from "./repository-deletion.store.ts";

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
