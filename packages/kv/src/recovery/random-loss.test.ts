// Loses stores at a random moment, while regions split, merge and move, and one survivor lags.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accounts, openAccounts, readTotal, total, transfer } from "./testing/bank.ts";
import { withLossyCluster } from "./testing/lossy-cluster.ts";

const merge = { regionBytesMax: 2 ** 20, regionKeysMax: 1_000, splitIntervalMs: 1_000 };

for (const seed of [1, 7]) {
  test(`all keys are served again after a random loss of stores, with seed ${seed}`, () =>
    withLossyCluster({ seed, stores: 3, placement: { merge } }, async (cluster) => {
      const { clock, random } = cluster.env;
      const client = await cluster.connect();
      await openAccounts(client);
      await client.regions("transactional").split(["b", "d", "f", "h", "j"]);
      await cluster.addStores(2);
      let isBusy = true;
      const repeat = async (pauseMs: number, work: () => Promise<unknown>) => {
        for (; isBusy; await clock.sleep(random.int(pauseMs))) await work().catch(() => undefined);
      };
      const split = () => client.regions("transactional").split([accounts[random.int(6)] ?? ""]);
      const load = [repeat(200, () => transfer(cluster.env, client)), repeat(600, split)];
      await clock.sleep(random.int(6_000));
      const survivors = [...cluster.stores];
      const lost = [0, 1, 2].flatMap(() => survivors.splice(random.int(survivors.length), 1));
      cluster.drops = (_, to) => to === survivors[0]?.id;
      await clock.sleep(random.int(2_000));
      isBusy = false;
      const losesPd = random.int(3) === 0;
      await Promise.all([cluster.stop(...lost), losesPd && cluster.stopPd()]);
      cluster.drops = () => false;
      if (losesPd) {
        await cluster.startPd();
        await cluster.rebuildPd(lost);
      }
      await cluster.recover(lost).catch((error: unknown) => {
        assert.match(`${error}`, /no recovery is needed/);
      });
      await Promise.all(load);

      const next = await cluster.connect();
      await readTotal(next);
      await openAccounts(next);
      await cluster.stop(...survivors);
      for (const store of survivors) cluster.start(store);
      await transfer(cluster.env, next);
      assert.equal(await readTotal(next), total);
    }));
}
