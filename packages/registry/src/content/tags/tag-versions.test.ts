import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import { repository, tag, withMeta } from "../../base/meta/testing/meta-world.ts";
import {
  bucketTombstonesMax,
  listTombstones,
  putTombstones,
  type Tombstone,
  tombstoneKey,
  tombstones,
} from "./tag-versions.ts";

test("a damaged tombstone neither stops trimming and listing nor displaces another", () =>
  withMeta({}, async ({ calm, read }) => {
    const all: Tombstone[] = [];
    for (let n = 0; all.length < bucketTombstonesMax + 2; n += 1) {
      const name = { repository: repository("library/app"), tag: tag(`t${n}`) };
      if (tombstones.idOf(tombstoneKey(name)).bucket === 0)
        all.push({ ...name, version: 1, deletedMs: n });
    }
    const [damaged = assert.fail(), ...sound] = all;
    await calm.transact(async (at) => at.put(tombstoneKey(damaged), Buffer.of(1)));
    for (const each of sound) await calm.transact((at) => putTombstones(at, [each]));
    const page = { after: null, limit: bucketTombstonesMax };
    const left = await read((reader) => listTombstones(reader, "library" as ProjectName, page));
    assert.deepEqual(new Set(left), new Set(sound.slice(1)));
  }));
