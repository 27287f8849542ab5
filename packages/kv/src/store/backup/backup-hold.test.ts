import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupRequest } from "../../proto/brpb.ts";
import { commit, withLogTarget } from "../import/testing/log-target.ts";
import { copied } from "../testing/store-world.ts";

test("a backup of transactional keys holds the safe point until soon after its end", () =>
  withLogTarget(1, async (target) => {
    const { cluster } = target;
    await target.apply(target.section("write", [commit("a1", 20n, "v")]));
    await target.finish();
    async function* requests(): AsyncIterable<BackupRequest> {
      yield copied<BackupRequest>(BackupRequest, { endVersion: await cluster.pd?.timestamp() });
    }
    const { store } = (await cluster.leader())?.running ?? assert.fail();
    const collected: boolean[] = [];
    const collectLater = async (): Promise<void> => {
      await cluster.world.env.clock.sleep(310_000);
      collected.push(await target.collect());
    };
    const { signal } = new AbortController();
    for await (const { files } of store.backup.backup?.(requests(), { signal }) ?? []) {
      assert.equal(files?.length, 1);
      await collectLater();
    }
    await collectLater();
    assert.deepEqual(collected, [false, true]);
  }));
