// `sampan user disable`, `enable` and `delete`, and `sampan access report`, against a real server.

import { equal, match } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

test("a disabled user cannot log in until enabled, and robots stop only on request", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  const sampan = (line: string, login: Record<string, string> = {}) =>
    run(line.split(" "), { environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: password, ...login } });
  const created = await sampan("user create alice --email alice@example.com -q");
  const alice = { SAMPAN_USER: "alice", SAMPAN_PASSWORD: created.out.trim() };

  await sampan("project create team", alice);
  await sampan("robot create ci --project team", alice);
  const disabled = await sampan("user disable alice");
  equal(disabled.out, "disabled user alice\n");
  match(disabled.err, /still work:\n {2}robot\$team\+ci\n.*--disable-robots/);
  match(
    (await sampan("access report --project team")).out,
    /team\+ci +active +team +pull,push .* alice \(inactive\)/,
  );
  match((await sampan("user list")).out, /^admin .* enabled +local\nalice .* disabled +local$/m);
  match((await sampan("user show alice")).out, /state +disabled/);
  match((await sampan("whoami", alice)).err, /the user alice is disabled/);
  match((await sampan("user disable admin")).err, /cannot disable your own account/);

  equal((await sampan("user enable alice")).out, "enabled user alice\n");
  equal((await sampan("whoami -q", alice)).out, "alice\n");

  match((await sampan("user disable alice --disable-robots --json")).out, /team\+ci/);
  await sampan("robot enable team+ci");
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  await run(["user", "delete", "alice"], { environment, answers: ["y", "y"] });
  match((await sampan("access report --csv")).out, /^"type","name",.*team\+ci","disabled"/s);
});

test("a running server writes failed logins to the audit log", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  await run(["whoami"], { environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: "Wrong-1-word" } });
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  let listed = "";
  while (listed === "" && !context.signal.aborted) {
    listed = (await run(["audit", "list", "--operation", "login"], { environment })).out;
  }
  match(listed, /admin +login +user +failed +admin/);
});
