import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { apiTarget, targetValues, wouldLose } from "./target-form.ts";

const stored = targetValues({
  type: "http",
  address: "https://ci.test/hook",
  payload_format: "CloudEvents",
  has_secret: true,
  has_auth_header: true,
});

test("an unchanged target is saved without credentials, so that the stored ones stay", () => {
  deepEqual(JSON.parse(JSON.stringify(apiTarget(stored))), {
    type: "http",
    payload_format: "CloudEvents",
    address: "https://ci.test/hook",
    skip_cert_verify: false,
  });
});

test("a credential is replaced or removed, and a pasted header loses its name", () => {
  const target = apiTarget({
    ...stored,
    format: "Slack",
    secret: { ...stored.secret, text: "typed before", isRemoved: true },
    authHeader: { ...stored.authHeader, text: " Authorization: Bearer x " },
  });
  deepEqual(
    [target.type, target.payload_format, target.secret, target.auth_header],
    ["slack", "Harbor", "", "Bearer x"],
  );
});

test("a new address needs each stored credential to be entered again or removed", () => {
  const moved = { ...stored, address: "https://other.test/hook" };
  equal(wouldLose({ ...stored, address: " https://ci.test/hook " }, "secret"), false);
  equal(wouldLose(moved, "secret"), true);
  equal(wouldLose({ ...moved, secret: { ...moved.secret, text: "new" } }, "secret"), false);
  equal(wouldLose({ ...moved, secret: { ...moved.secret, isRemoved: true } }, "secret"), false);
  equal(wouldLose({ ...targetValues(), address: moved.address }, "secret"), false);
});
