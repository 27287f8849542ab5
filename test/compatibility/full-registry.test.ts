// Opens the data directory and the backup of an installation of release 0.2.0.

import { join } from "node:path";
import { test } from "node:test";
import { checkFullRegistry } from "./full-registry.ts";
import { createSandbox } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

test("a registry of release 0.2.0 opens with all its data", async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("registry-0.2.0");
  await checkFullRegistry(context, sandbox, { fixture, data: join(fixture, "data") });
});

test("a backup of release 0.2.0 is restored with all its data", async (context) => {
  const sandbox = await createSandbox(context);
  const fixture = await sandbox.unpack("registry-0.2.0");
  const [backup, data] = [join(fixture, "backup"), join(fixture, "restored")];
  const environment = { SAMPAN_BACKUP_PASSPHRASE: "backup-passphrase" };
  await sampan(["backup", "verify", backup], environment);
  await sampan(["backup", "restore", backup, "--data", data], environment);
  await checkFullRegistry(context, sandbox, { fixture, data });
});
