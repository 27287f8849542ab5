// `sampan second-factor`, and the commands that a second factor changes, against a real server.

import { equal, match } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { currentCode, zeroKey } from "../testing/authenticator.ts";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

test("a saved login becomes an access token, which a logout revokes", async (context) => {
  const home = await createDirectory(context);
  const { url } = await up(context, join(home, "data"), { SAMPAN_ADMIN_PASSWORD: password });
  const environment = { HOME: home, SAMPAN_URL: url };
  const sampan = (line: string, given: Parameters<typeof run>[1] = {}) =>
    run(line.split(" "), { environment, input: password, ...given });
  await sampan("login --password-stdin");
  match((await sampan("second-factor enable")).err, /app: [A-Z2-7]{32}\n.*not set up yet/);
  const keyFile = join(home, "key");
  await writeFile(keyFile, zeroKey);
  const enabled = await sampan(`second-factor enable --key-file ${keyFile} --json`, {
    answers: ["1", currentCode()],
  });
  const codes: string[] = JSON.parse(enabled.out).recovery_codes;
  match((await sampan("user show admin")).out, /second factor +on, 10 recovery codes left/);
  equal((await sampan("config set second_factor_required all")).code, 0);
  match((await sampan("export")).out, /second_factor_required: all/);

  match((await sampan("whoami --password-stdin")).err, /has a second factor.*sampan login/);
  match((await sampan("login --password-stdin")).err, /pass --code/);
  match((await sampan("login --password-stdin --code 1")).err, /the code is wrong/);
  equal((await sampan(`login --password-stdin --code ${codes.pop()}`)).code, 0);
  match((await sampan("token list -q")).out, /^login-\S+\n$/);

  const token = await sampan("token create backup -q", { answers: [password, codes.pop() ?? ""] });
  const next = "Another-1";
  equal(
    (await sampan("user password", { answers: [password, next, next, codes.pop() ?? ""] })).code,
    0,
  );
  const renewed = (await sampan("token list -q")).out;
  match(renewed, /^backup\nlogin-\S+\n$/, "the new password replaces the saved token");
  equal((await sampan(`second-factor disable --code ${codes.pop()}`, { answers: [next] })).code, 0);
  match(
    (await sampan("login --password-stdin", { input: next })).err,
    /must set up.*\nAdd this key/,
  );
  await sampan("logout");
  equal((await sampan("token list -q --password-stdin", { input: token.out })).out, "backup\n");
});
