import assert from "node:assert/strict";
import test from "node:test";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { createUnsentPulls, readUnsentPulls } from "./unsent-pulls.store.ts";

test("a process deletes the pulls that it has sent, but not another's later one", () =>
  withMeta({}, async ({ calm }) => {
    const pullOf = (index: number) => ({ repository: `hub/${index}`, digest: "d", pulledMs: 1 });
    await createUnsentPulls(calm).save(Array.from({ length: 501 }, (_, index) => pullOf(index)));
    const left = await readUnsentPulls(calm);
    assert.equal(left.length, 501);
    const next = createUnsentPulls(calm);
    next.adopt(left);
    const later = { ...pullOf(7), pulledMs: 2 };
    await createUnsentPulls(calm).save([later]);
    await next.save([]);
    assert.deepEqual(await readUnsentPulls(calm), [later]);
  }));
