import { deepEqual, match } from "node:assert/strict";
import { test } from "node:test";
import { scriptedApi } from "../testing/scripted-api.ts";

test("a move of accounts fails if some stay, and names them", async (context) => {
  const conflicts = [{ username: "bob", new_username: "bob2" }];
  const result = { from: "https://old", to: "https://new", moved: 2, skipped: 1, conflicts };
  const sampan = await scriptedApi(context, { "POST /system/oidc/move-accounts": result });
  const { code, out, err, asked } = await sampan([
    "oidc",
    "move-accounts",
    result.from,
    "--dry-run",
  ]);
  deepEqual(asked, ['POST /system/oidc/move-accounts {"from":"https://old","dry_run":true}']);
  deepEqual([code, out], [1, "would move 2 of 3 accounts from https://old to https://new\n"]);
  match(err, /bob \(now bob2\)/);
});
