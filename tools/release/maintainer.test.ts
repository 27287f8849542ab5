import { equal, throws } from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { findMaintainer } from "./maintainer.ts";

const withoutIdentity = {
  PATH: process.env["PATH"],
  GIT_CONFIG_GLOBAL: "/dev/null",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_DIR: "/nonexistent",
};
const identity = {
  GIT_CONFIG_COUNT: "2",
  GIT_CONFIG_KEY_0: "user.name",
  GIT_CONFIG_VALUE_0: "Git Team",
  GIT_CONFIG_KEY_1: "user.email",
  GIT_CONFIG_VALUE_1: "git@example.com",
};

const find = (variables: Readonly<Record<string, string>>, flag?: string) =>
  findMaintainer({ flag, root: tmpdir(), environment: { ...withoutIdentity, ...variables } });

test("the maintainer comes from the flag, then from Debian's variables, then from git", () => {
  const debian = { ...identity, DEBEMAIL: "deb@example.com" };
  equal(find(debian, "Flag Team <flag@example.com>"), "Flag Team <flag@example.com>");
  equal(find({ ...debian, DEBFULLNAME: "Deb Team" }), "Deb Team <deb@example.com>");
  equal(find(debian), "Git Team <deb@example.com>");
  equal(find({ ...identity, DEBEMAIL: "Ops <ops@example.com>" }), "Ops <ops@example.com>");
  equal(find({ DEBFULLNAME: "Deb", DEBEMAIL: "Ops <ops@example.com>" }), "Deb <ops@example.com>");
  equal(find({ ...identity, DEBEMAIL: "" }), "Git Team <git@example.com>");
});

test("without an address, or without git, there is no maintainer", () => {
  equal(find({}), null);
  equal(find({ DEBFULLNAME: "Deb Team" }), null);
  equal(find({ ...identity, PATH: "/nonexistent" }), null);
});

test("spaces and quotes are normalized, and a name with a comma is quoted", () => {
  equal(find({}, ' "Équipe"< a+b@example.com >\n'), "Équipe <a+b@example.com>");
  equal(find({}, "Example, Inc. <a@example.com>"), '"Example, Inc." <a@example.com>');
});

test("an invalid maintainer is an error that names its source", () => {
  for (const flag of [
    "",
    "Team",
    "team@example.com",
    "<team@example.com>",
    "Team <team>",
    "Team <a b@example.com>",
    "A <a@example.com>, B <b@example.com>",
    "Team\nDepends: x <team@example.com>",
    `${"x".repeat(250)} <team@example.com>`,
  ]) {
    throws(() => find(identity, flag), /from --maintainer, is invalid/, flag);
  }
  throws(() => find({ DEBEMAIL: "deb@example.com" }), /from git's user.name and DEBEMAIL/);
});
