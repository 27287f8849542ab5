// A provider that lists groups only in the ID token, and may send none with a refresh.

import { equal } from "node:assert/strict";
import { checkOidc } from "../../../access/oidc/testing/world.ts";
import { startDefaultPeriods } from "../../../operation/migrations/defaults.store.ts";
import { migrateAgain } from "../../../operation/migrations/testing/again.ts";

const hourMs = 60 * 60_000;

for (const { when, keeps, setting, isUpgraded, renews, inUserInfo } of [
  { when: "no refresh renews them", keeps: false },
  { when: "a refresh renews them", keeps: true, renews: true },
  { when: "UserInfo lists them", keeps: true, inUserInfo: true },
  { when: "the limit is off", keeps: true, setting: "forever" },
  { when: "an upgrade has started the period again", keeps: true, isUpgraded: true },
  {
    when: "an upgraded installation had set a limit",
    keeps: false,
    isUpgraded: true,
    setting: "1d",
  },
]) {
  checkOidc(`groups ${keeps ? "outlast" : "end after"} a day if ${when}`, async (world) => {
    const { provider } = world;
    if (setting) await world.configure({ oidc_groups_max_age: setting });
    provider.alteredClaims = { groups: ["admins"] };
    provider.accounts.set("ann", { name: "ann", ...(inUserInfo && provider.alteredClaims) });
    const ann = await world.signedIn();
    const status = async () => (await ann.send("/api/v2.0/users")).status;
    provider.omitsIdToken = !renews;
    world.pass(23 * hourMs);
    equal(await status(), 200);
    if (isUpgraded) await migrateAgain(world.env, world.store, startDefaultPeriods);
    world.pass(2 * hourMs);
    equal(await status(), keeps ? 200 : 403);
    if (isUpgraded) {
      world.pass(23 * hourMs);
      equal(await status(), 403);
    }
    provider.omitsIdToken = false;
    await world.signedIn();
    equal(await status(), 200);
  });
}
