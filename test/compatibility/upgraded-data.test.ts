// Opens the registry of release 0.2.0 as release 0.7.0 left it, with the records that only an upgrade writes.
// After the upgrade, an image that an older VEX document exempts was copied to another repository.

import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { openFixture } from "./fixture.ts";
import { assertStatuses, createClient } from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";

test("an older VEX document exempts no image that came after the upgrade to 0.7.0", async (context) => {
  const { sandbox, path, createEnv, read } = await openFixture(context, "upgraded-0.7.0");
  const { pulls } = await read<{ pulls: Record<string, number> }>("expected.json");
  const flags = { advisoryFeed: join(path, "feed"), advisoryMaxAge: "36500d" };
  const { listen } = await sandbox.start(registryRole(createEnv(), join(path, "data"), flags));
  await assertStatuses(createClient(`http://${formatAddress(listen)}`), pulls);
});
