// Tests the messages of authorization failures.

import assert from "node:assert/strict";
import test from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import {
  challengeFor,
  denied,
  robotEnded,
  secondFactorMissing,
  userDisabled,
  verifyFailure,
  wrongPassword,
} from "./failure.ts";
import type { Identity } from "./identity.ts";
import type { Need } from "./permissions/need.ts";

const origin = "https://registry.test";

function needOf(name: string, ...actions: readonly ("pull" | "push")[]): Need {
  return { type: "repository", repository: name as RepositoryName, actions };
}

function harborText(name: string, action: string): string {
  return `unauthorized to access repository: ${name}, action: ${action}: unauthorized to access repository`;
}

const user: Identity = { type: "user", name: "ann", id: 2, admin: false };

test("a denied push names the missing permission, for a user and for a robot", () => {
  const need = needOf("team/a/b", "pull", "push");
  const harbor = harborText("team/a/b", "push");
  assert.equal(
    denied(need, user).message,
    `${harbor} as this user; pushing requires the developer role in project team, ` +
      "and the project must exist",
  );
  const credentialRef = { type: "robot", robotId: 1, stamp: "s" } as const;
  const robots: Identity[] = [
    { type: "robot", name: "robot$ci", id: 1, grants: [] },
    { type: "token", name: "robot$ci", access: [], credentialRef },
  ];
  for (const robot of robots) {
    const expected = `${harbor} as this robot; it needs the push permission in project team`;
    assert.equal(denied(need, robot).message, expected);
  }
});

test("a push to a name without a project explains how images are named", () => {
  const need = needOf("app", "pull", "push");
  for (const { message } of [denied(need, user), challengeFor(origin, need, null)]) {
    assert.match(message, /; app has no project: images are named PROJECT\/NAME$/);
  }
});

test("an anonymous request is asked to authenticate, with Harbor's phrase once", () => {
  for (const error of [null, "insufficient_scope"] as const) {
    assert.equal(
      challengeFor(origin, needOf("team/app", "pull"), error).message,
      "unauthorized to access repository: team/app, action: pull: authentication required",
    );
  }
});

test("every pull with rejected credentials starts with Harbor's full text", () => {
  const need = needOf("team/app", "pull");
  const failures = [
    denied(need, user),
    verifyFailure(origin, need, { code: "wrong", scheme: "basic" }),
    verifyFailure(origin, need, { code: "wrong", scheme: "bearer" }),
    verifyFailure(origin, need, { code: "user-disabled", user: "ann" }),
    verifyFailure(origin, need, { code: "robot-ended", robot: "ci", how: "expired" }),
  ];
  for (const { message } of failures) {
    assert.ok(message.startsWith(harborText("team/app", "pull")), message);
  }
});

test("a refused login has a code for its cause", () => {
  for (const [failure, code] of [
    [wrongPassword, "wrong-password"],
    [robotEnded({ code: "robot-ended", robot: "ci", how: "expired" }), "login-refused"],
    [userDisabled({ code: "user-disabled", user: "ann" }), "user-disabled"],
    [secondFactorMissing({ user: "ann", step: "code" }), "second-factor-code"],
    [secondFactorMissing({ user: "ann", step: "enrol" }), "second-factor-enrol"],
  ] as const) {
    assert.ok(failure.code === "unauthorized");
    assert.equal(failure.errorCode, code, failure.message);
  }
});
