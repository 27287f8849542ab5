import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { userOf } from "./entry.core.ts";

const nowMs = Date.UTC(2030, 0, 1);

function read(given: Record<string, string | Buffer>) {
  const pairs = Object.entries({ uid: " ann ", ...given });
  const attributes = new Map(
    pairs.map(([name, value]) => [name.toLowerCase(), [Buffer.from(value)]]),
  );
  return userOf({ dn: "UID=ann,dc=example", attributes }, "UID", nowMs);
}

test("the profile falls back to the user name, and an entry without a name is no user", () => {
  deepEqual(read({}), {
    dn: "UID=ann,dc=example",
    subject: "dn:uid=ann,dc=example",
    identity: { ids: {}, dn: "uid=ann,dc=example" },
    name: "ann",
    realName: "ann",
    email: "",
    isDisabled: false,
  });
  equal(read({ cn: "A", displayName: "Ann A" })?.realName, "Ann A");
  equal(read({ uid: "ann@example.com" })?.email, "ann@example.com");
  equal(read({ uid: " " }), null);
});

test("a subject keeps a binary GUID, and prefers the identifier that users cannot write", () => {
  const value = Buffer.from("ff00fe2a28295c80", "hex");
  equal(read({ objectGUID: value })?.subject, "objectGUID:ff00fe2a28295c80");
  equal(read({ objectGUID: value, entryUUID: "1" })?.subject, "entryUUID:31");
});

test("an identity has every readable identifier, and the time of creation in any zone", () => {
  deepEqual(
    read({ entryUUID: "1", nsUniqueId: "2", createTimestamp: "20300101000000Z" })?.identity,
    {
      ids: { entryUUID: "31", nsUniqueId: "32" },
      dn: "uid=ann,dc=example",
      createdMs: nowMs,
    },
  );
  const times = ["20300101000000.0Z", "20300101020000+0200", "yesterday"];
  deepEqual(
    times.map((createTimestamp) => read({ createTimestamp })?.identity.createdMs),
    [nowMs, nowMs, undefined],
  );
});

test("disabled and expired accounts are recognized, and a temporary lockout is not one", () => {
  const cases = [
    ["userAccountControl", "512", false],
    ["userAccountControl", "514", true],
    ["userAccountControl", "66050", true],
    ["accountExpires", "0", false],
    ["accountExpires", "9223372036854775807", false],
    // One second before and after the start of 2030.
    ["accountExpires", "135379295990000000", true],
    ["accountExpires", "135379296010000000", false],
    ["nsAccountLock", "TRUE", true],
    ["nsAccountLock", "false", false],
    ["pwdAccountLockedTime", "000001010000Z", true],
    ["pwdAccountLockedTime", "20291231235900Z", false],
  ] as const;
  for (const [attribute, value, isDisabled] of cases) {
    equal(read({ [attribute]: value })?.isDisabled, isDisabled, `${attribute}: ${value}`);
  }
});
