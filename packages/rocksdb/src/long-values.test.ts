import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encodeBatch } from "./batch.ts";
import type { Database } from "./database.ts";
import { bytes, withDatabase } from "./testing/world.ts";

const MiB = 2 ** 20;
const key = bytes("long");
const reads = {
  get: (database: Database) => database.get("default", key, null),
  getMany: (database: Database) => database.getMany("default", [key], null),
};

for (const [name, read] of Object.entries(reads)) {
  for (const size of [1, 2]) {
    test(`${name} lets the event loop turn between values of ${size} MiB`, () =>
      withDatabase(async (database) => {
        const value = Buffer.alloc(size * MiB, 7);
        await database.write(encodeBatch([{ type: "put", family: 0, key, value }]), {
          sync: false,
        });
        let inTurn = 0;
        let inTurnMax = 0;
        const endTurn = () => {
          inTurn = 0;
        };
        await Promise.all(
          Array.from({ length: 100 }, async () => {
            assert.ok([await read(database)].flat()[0]?.equals(value));
            if (inTurn++ === 0) setImmediate(endTurn);
            inTurnMax = Math.max(inTurnMax, inTurn);
          }),
        );
        assert.ok(inTurnMax <= 60, `one turn got ${inTurnMax} values`);
        await nextTurn();
        assert.equal(database.get("default", bytes("missing"), null), null);
      }));
  }
}
