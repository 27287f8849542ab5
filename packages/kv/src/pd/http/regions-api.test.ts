import assert from "node:assert/strict";
import { test } from "node:test";
import { page } from "../testing/page.ts";
import { region, withPd } from "../testing/pd-world.ts";

test("regions are found and summed by escaped keys", async () => {
  await withPd(async ({ pd }) => {
    await pd.register({ id: 1, address: "store", statusAddress: "", labels: {} });
    const sized = [region(2, "", "a b", 3), region(3, "a b", "é", 3)];
    await pd.report([...sized, region(1, "é", null, 3)], 1);
    await pd.report(sized, 1, { term: 0, pending: [], size: { mebibytes: 2, keys: 30 } });
    const read = async (path: string) => Object((await page(pd, `GET ${path}`))[1]).valueOf();
    assert.equal((await read("region/key/a+b")).id, 3);
    assert.equal((await read("region/key/%FF%2F")).id, 1);
    assert.equal((await read("regions/key?key=a+b&end_key=&limit=-1")).count, 2);
    assert.equal((await read("regions/store/2")).count, 0);
    assert.equal((await page(pd, "GET regions/store/1?type=witness"))[0], 400);
    assert.deepEqual(await read("regions/check/hist-keys?bound=20"), [
      { start: 0, end: 19, count: 1 },
      { start: 20, end: 39, count: 2 },
    ]);
    assert.deepEqual(await read("regions/check/hist-size"), [{ start: 0, end: 9, count: 3 }]);
    assert.equal(await read("regions/replicated?startKey=61&endKey="), "REPLICATED");
    assert.deepEqual(await read("stats/region?start_key=&end_key=%C3%A9&count"), { count: 2 });
    assert.deepEqual(await read("stats/region?start_key=b&end_key="), {
      count: 2,
      empty_count: 0,
      storage_size: 2,
      storage_keys: 30,
      store_leader_count: { 1: 2 },
      store_peer_count: { 1: 2 },
      unmeasured_count: 1,
    });
    assert.equal((await page(pd, "GET stats/region?start_key=%F"))[0], 400);
  });
});
