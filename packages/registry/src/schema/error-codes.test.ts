// Tests the codes that are read from a response's header, or from an older release's message.

import { equal } from "node:assert/strict";
import test from "node:test";
import { type ErrorCode, errorCodeHeader, errorCodeOf } from "./error-codes.ts";

const alone = "so the password alone is refused; use an access token in its place";
const wrongCode = "the code is wrong or was already used; the registry's clock shows 2026-01-01";

const released: readonly (readonly [number, string, ErrorCode | null])[] = [
  [401, "wrong user name or password", "wrong-password"],
  [403, "the old password is wrong", "wrong-old-password"],
  [401, wrongCode, "wrong-code"],
  [400, wrongCode, "wrong-code"],
  [
    401,
    "the user ann is disabled; an administrator can run: sampan user enable ann",
    "user-disabled",
  ],
  [401, "the robot ci is disabled; to enable it, run: sampan robot enable ci", "login-refused"],
  [401, "the login provider no longer confirms the user ann", "login-refused"],
  [401, "the code cannot be checked, because its key cannot be decrypted", "login-refused"],
  [401, `the user ann has a second factor, ${alone}`, "second-factor-code"],
  [401, `the user ann must set up a second factor, ${alone}`, "second-factor-enrol"],
  [403, "cross-site requests cannot modify the registry", "cross-site"],
  [404, "the user was deleted", null],
  [401, "authentication required", null],
];

for (const [status, message, code] of released) {
  test(`${status} "${message}" without the header has the code ${code}`, () => {
    equal(errorCodeOf({ status, headers: new Headers() }, message), code);
  });
}

test("the header decides whatever the message says, and an unknown code is null", () => {
  for (const code of [...released.map((row) => row[2]), null]) {
    const headers = new Headers({ [errorCodeHeader]: code ?? "of-a-later-release" });
    equal(errorCodeOf({ status: 401, headers }, "wrong user name or password"), code);
  }
});
