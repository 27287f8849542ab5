import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Project } from "../document/document.ts";
import { planChanges } from "../plan.ts";
import { translatePatterns } from "./patterns.ts";

function translated(project: Omit<Project, "name">) {
  const document = translatePatterns({ projects: [{ name: "shop", ...project }] }, () => {});
  const { problems } = planChanges(
    {},
    { projects: document.projects?.map(({ metadata, ...rest }) => rest) },
  );
  deepEqual(problems, []);
  return document.projects?.[0];
}

test("a rule whose pattern Sampan would refuse keeps its effect", () => {
  const immutability = [
    { tags: "{v*, latest}", enabled: false },
    { tags: "{v*,a b}" },
    { repositories: "shop/app", exclude_tags: "^dev$" },
    { tags: "regex:.*" },
  ];
  deepEqual(translated({ immutability })?.immutability, [
    { tags: "v*" },
    { repositories: "[s]hop/app" },
    { exclude_tags: "**" },
  ]);
});

test("a list that is too long for one pattern is divided", () => {
  const list = `{${Array.from({ length: 40 }, (_, at) => `service-${at}`)}}`;
  const rules = [
    { repositories: list, last_pushed: 3 },
    { exclude_repositories: list, always: true },
  ];
  const project = translated({ immutability: [{ tags: list }], retention: { rules } });
  equal(project?.immutability?.length, 2);
  deepEqual(
    project?.retention?.rules?.map(({ and }) => and?.length),
    [undefined, undefined, 1],
  );
});

test("a proxy cache never loses its filter", () => {
  for (const [pattern, kind, expected] of [
    ["{library/*,Acme/*}", "doublestar", "library/*"],
    ["library/.*|Acme/.*", "regex", "(?s)library/.*|Acme/.*"],
    ["Acme/*", "doublestar", "[^\\s\\S]"],
  ] as const) {
    const metadata = { proxy_cache_filter_pattern: pattern, proxy_cache_filter_kind: kind };
    equal(translated({ metadata })?.metadata?.proxy_cache_filter_pattern, expected);
  }
});
