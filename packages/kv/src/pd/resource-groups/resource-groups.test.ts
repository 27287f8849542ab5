import assert from "node:assert/strict";
import { test } from "node:test";
import { GroupMode, ResourceManager } from "../../proto/resource-manager.ts";
import { type PdWorld, withPd } from "../testing/pd-world.ts";
import { TokenBucket } from "./token-bucket.ts";

const { AcquireTokenBuckets, AddResourceGroup, DeleteResourceGroup } = ResourceManager.methods;
const { GetResourceGroup, ListResourceGroups, ModifyResourceGroup } = ResourceManager.methods;

function put(name: string, fillRate: bigint) {
  const ruSettings = { ru: { settings: { fillRate, burstLimit: fillRate } } };
  return { group: { name, mode: GroupMode.requestUnits, ruSettings } };
}

const register = ({ pd }: PdWorld) =>
  pd.register({ id: 1, address: "store", statusAddress: "", labels: {} });

test("resource groups are durable, and the default group always exists", async () => {
  await withPd(async (world) => {
    await register(world);
    await world.ask(AddResourceGroup, put("a", 1n));
    await world.ask(AddResourceGroup, put("b", 1n));
    await world.ask(ModifyResourceGroup, put("a", 2n));
    await world.ask(DeleteResourceGroup, { resourceGroupName: "b" });
    const refusals = [
      await world.ask(ModifyResourceGroup, put("b", 2n)),
      await world.ask(AddResourceGroup, put("", 1n)),
      await world.ask(AddResourceGroup, { group: { name: "raw", mode: GroupMode.raw } }),
      await world.ask(DeleteResourceGroup, { resourceGroupName: "default" }),
      await world.ask(GetResourceGroup, { resourceGroupName: "b" }),
    ];
    for (const { error } of refusals) assert.notEqual(error, null);
    await world.losePower();
    const { groups } = await world.ask(ListResourceGroups, {});
    assert.deepEqual(
      groups.map(({ name, ruSettings }) => `${name} ${ruSettings?.ru?.settings?.burstLimit}`),
      ["a 2", "default -1"],
    );
  });
});

test("tokens are granted up to a group's limit, and its consumption is counted", async () => {
  await withPd(async (world) => {
    await register(world);
    await world.ask(AddResourceGroup, put("slow", 10n));
    const requests = ["default", "missing", "slow"].map((resourceGroupName) => ({
      resourceGroupName,
      ruItems: { requestRu: [{ value: 1_000 }] },
      consumptionSinceLastRequest: { rru: 3, wru: Number.NaN },
    }));
    const { responses } = await world.ask(AcquireTokenBuckets, { requests });
    const grants = responses.map(({ grantedRuTokens: [grant] }) => {
      return `${grant?.grantedTokens?.tokens} in ${grant?.trickleTimeMs} ms`;
    });
    assert.deepEqual(grants, ["1000 in 0 ms", "60 in 5000 ms"]);
    const asked = { resourceGroupName: "slow", withRuStats: true };
    assert.deepEqual((await world.ask(GetResourceGroup, asked)).group?.ruStats, { rru: 3, wru: 0 });
  });
});

test("two greedy clients share a group's rate", () => {
  const bucket = new TokenBucket();
  const totals = [0, 0];
  for (let nowMs = 0; nowMs < 1_000_000; nowMs += 2_500) {
    const client = (nowMs / 2_500) % 2;
    const demand = { client: BigInt(client), tokens: 1e6, periodMs: 5_000 };
    const { tokens } = bucket.take({ fillRate: 100, burstLimit: 100 }, demand, nowMs);
    totals[client] = (totals[client] ?? 0) + tokens;
  }
  for (const total of totals) assert.ok(Math.abs(total - 50_000) < 1_000, `${totals}`);
});

test("the client of one keyspace cannot change the groups that all share", async () => {
  await withPd(async (world) => {
    await register(world);
    const putIn = (value: number, rate: bigint) => ({
      group: { ...put("a", rate).group, keyspaceId: { value } },
    });
    assert.equal((await world.ask(AddResourceGroup, putIn(0xffff_ffff, 1n))).error, null);
    for (const { error } of [
      await world.ask(ModifyResourceGroup, putIn(0, 2n)),
      await world.ask(DeleteResourceGroup, { resourceGroupName: "a", keyspaceId: { value: 7 } }),
    ])
      assert.match(error?.message ?? "", /omit keyspace_id/);
    const { group } = await world.ask(GetResourceGroup, { resourceGroupName: "a" });
    assert.equal(group?.ruSettings?.ru?.settings?.fillRate, 1n);
  });
});
