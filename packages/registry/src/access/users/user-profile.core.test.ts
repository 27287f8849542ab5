import { equal, match } from "node:assert/strict";
import test from "node:test";
import { profileProblem, userNameProblem } from "./user-profile.core.ts";

test("names that people have are taken", () => {
  for (const name of ["ann", "Ann.Li", "a", "jürgen", "анна", "bob@example.com", "李雷", "x y"]) {
    equal(userNameProblem(name), null, name);
  }
});

test("names that trick are refused", () => {
  const refuse = (name: string, word: RegExp) => match(userNameProblem(name) ?? "", word, name);
  refuse("", /1 to 255/);
  refuse("x".repeat(256), /1 to 255/);
  refuse("robot$ci", /must not contain any of/);
  refuse("a:b", /must not contain any of/);
  refuse("a,b", /must not contain any of/);
  refuse("\u0430dmin", /look-alike/);
  refuse("adm\u03b9n", /look-alike/);
  refuse("\uff41dmin", /compatibility characters/);
  refuse("admin\u200b", /invisible/);
  refuse("admin ", /end with a space/);
  refuse("a\0b", /invisible/);
});

test("a profile has an address and a name", () => {
  const profile = { email: "ann@example.com", realName: "Ann", comment: "" };
  equal(profileProblem(profile), null);
  for (const email of ["", "ann", "ann@example", "a b@example.com", "a@b@example.com", "@x.org"]) {
    match(profileProblem({ ...profile, email }) ?? "", /email/, email);
  }
  match(profileProblem({ ...profile, realName: "" }) ?? "", /realname/);
  match(profileProblem({ ...profile, realName: "a,b" }) ?? "", /realname/);
  match(profileProblem({ ...profile, comment: "x".repeat(31) }) ?? "", /comment/);
});
