import { equal } from "node:assert/strict";
import test from "node:test";
import { tooBroadReason } from "./breadth.core.ts";
import { findMismatch } from "./rule.core.ts";

test("a token matches if every claim matches one of its patterns", () => {
  const token = {
    iss: "https://ci.example.com",
    aud: ["other", "registry"],
    sub: "repo:acme/shop:ref:refs/heads/main",
    run: 7,
    protected: true,
    groups: ["dev", "ops"],
    "kubernetes.io": { namespace: "build" },
    "example.com/team": "red",
  };
  const rows: [name: string, patterns: string[], matches: boolean][] = [
    ["sub", ["repo:acme/shop:ref:refs/heads/main"], true],
    ["sub", ["repo:acme/shop"], false],
    ["sub", ["repo:acme/*"], true],
    ["sub", ["repo:acme/*:ref:*/main"], true],
    ["sub", ["repo:acme/*:ref:*/mai"], false],
    ["sub", ["repo:acme/*main*main"], false],
    ["sub", ["repo:ACME/*"], false],
    ["sub", ["repo:acm./*", "repo:acm?/*"], false],
    ["run", ["6", "7"], true],
    ["protected", ["true"], true],
    ["groups", ["ops"], true],
    ["groups", ["dev,ops"], false],
    ["kubernetes.io/namespace", ["build"], true],
    ["kubernetes.io", ["*"], false],
    ["example.com/team", ["red"], true],
    ["absent", ["*"], false],
    ["constructor/name", ["*"], false],
  ];
  const rule = { issuer: "https://ci.example.com/", audience: "registry", claims: {} };
  for (const [name, patterns, matches] of rows) {
    const mismatch = findMismatch({ ...rule, claims: { [name]: patterns } }, token);
    equal(mismatch, matches ? null : name, `${name}=${patterns}`);
  }
  equal(findMismatch(rule, { ...token, iss: "https://ci.example.com.test" }), "iss");
  equal(findMismatch(rule, { ...token, aud: "registry2" }), "aud");
});

test("a rule that other users of the issuer could match is too broad", () => {
  const github = "https://token.actions.githubusercontent.com";
  const gitlab = "https://gitlab.com/";
  const own = "https://ci.example.com";
  const rows: [issuer: string, claims: Record<string, string[]>, isAllowed: boolean][] = [
    [github, {}, false],
    [github, { ref: ["refs/heads/main"], actor: ["ann"] }, false],
    [github, { job_workflow_ref: ["acme/shared/.github/workflows/build.yml@*"] }, false],
    [github, { sub: ["repo:*"] }, false],
    [github, { sub: ["repo:acme*"] }, false],
    [github, { repository: ["*/shop"] }, false],
    [github, { repository: ["acme/shop", "*"] }, false],
    [github, { repository_owner_id: ["12*"] }, false],
    [github, { constructor: ["x"] }, false],
    [github, { repository: ["acme/*"], ref: ["*"] }, true],
    [github, { sub: ["repo:acme@12/shop@34:*"] }, true],
    [github, { repository_owner_id: ["12"] }, true],
    [gitlab, { ref_protected: ["true"] }, false],
    [gitlab, { namespace_path: ["acme*"] }, false],
    [gitlab, { namespace_path: ["acme", "acme/*"] }, true],
    [gitlab, { sub: ["project_path:acme/shop:*"] }, true],
    ["https://accounts.google.com", { email: ["*@gmail.com"] }, false],
    ["https://accounts.google.com", { email: ["*@acme.iam.gserviceaccount.com"] }, true],
    [own, {}, false],
    [own, { sub: ["*"] }, false],
    [own, { ref: ["main"], aud: ["registry"] }, false],
    [own, { sub: ["project_path:*:ref:main"] }, false],
    [own, { sub: ["system:serviceaccount:build:*"] }, true],
  ];
  for (const [issuer, claims, isAllowed] of rows) {
    equal(tooBroadReason(issuer, claims) === null, isAllowed, JSON.stringify([issuer, claims]));
  }
});
