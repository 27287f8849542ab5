// A project's log contains only its own events, newest first.

import assert from "node:assert/strict";
import test from "node:test";
import type { Snapshot } from "@sampan/kv/txn";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import type { ProjectName } from "../core/project-name.ts";
import { runLoops } from "../meta/loop-runner.ts";
import { entriesOf } from "../meta/testing/invariants.ts";
import type { MetaWorld } from "../meta/testing/meta-world.ts";
import {
  nowMs,
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../meta/testing/meta-world.ts";
import { changeProject } from "../settings/projects/projects.store.ts";
import { searchEvents } from "./search.ts";
import { createSequencer } from "./sequencer.ts";
import { outboxRows } from "./tables.ts";

const team = "team" as ProjectName;
const other = "team2" as ProjectName;

async function sequence({ env, store, read }: MetaWorld): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "test" })], stop.signal);
  while ((await read((reader) => entriesOf(reader, outboxRows.prefix))).length > 0) {
    await env.clock.sleep(100);
  }
  stop.abort();
  await running;
}

const everything = { terms: [], fromMs: null, toMs: null, holds: null, before: null };

function readLog(reader: Snapshot, project: ProjectName, page: { skip: number; limit: number }) {
  const terms = [{ kind: "project", word: project } as const];
  return searchEvents(reader, { ...everything, terms, ...page });
}

async function logOf(meta: MetaWorld, project: ProjectName, page = { skip: 0, limit: 10 }) {
  await sequence(meta);
  const { total, events } = await meta.read((reader) => readLog(reader, project, page));
  return [total, ...events.map(({ type }) => type)];
}

test("a project's log has its own events, newest first, in pages", () =>
  withMeta({}, async (meta) => {
    for (const name of [team, other]) {
      value(await createProject(meta.store, { name, public: false, actor: "ann", nowMs }));
    }
    await pushImage(meta.store, repository("team/app"), testImage("a"));
    value(await changeProject(meta.store, { name: team, public: true, actor: "ann", nowMs }));
    const all = [3, "project.updated", "artifact.pushed", "project.created"];
    assert.deepEqual(await logOf(meta, team), all);
    assert.deepEqual(await logOf(meta, team, { skip: 1, limit: 1 }), [3, "artifact.pushed"]);
    assert.deepEqual(await logOf(meta, other), [1, "project.created"]);
    assert.deepEqual(await logOf(meta, "none" as ProjectName), [0]);
  }));

test("a project does not read the log of an earlier one of its name", () =>
  withMeta({}, async (meta) => {
    const creation = { name: team, public: false, actor: "ann", nowMs };
    value(await createProject(meta.store, creation));
    value(await changeProject(meta.store, { ...creation, public: true }));
    value(await deleteProject(meta.env, meta.store, { name: team, actor: "ann" }));
    assert.deepEqual(await logOf(meta, team), [0]);
    value(await createProject(meta.store, { ...creation, actor: "bob" }));
    assert.deepEqual(await logOf(meta, team), [1, "project.created"]);
  }));
