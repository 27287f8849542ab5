import { deepEqual, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { readTree } from "../tree.ts";
import { dependencyGraph, type LockFile, library, lockedLibraries } from "./libraries.ts";

const lock: LockFile = {
  packages: {
    "": { dependencies: { a: "1", "@scope/b": "1" } },
    "node_modules/a": {
      version: "1",
      dependencies: { c: "2", alias: "npm:d@1" },
      optionalDependencies: { absent: "1" },
    },
    "node_modules/a/node_modules/c": { version: "2", dependencies: { a: "1", e: "2" } },
    "node_modules/a/node_modules/e": { version: "2" },
    "node_modules/@scope/b": {
      version: "1",
      peerDependencies: { c: "1", e: "1" },
      peerDependenciesMeta: { e: { optional: true } },
    },
    "node_modules/alias": { name: "d", version: "1" },
    "node_modules/c": { version: "1" },
    "node_modules/e": { version: "1" },
  },
};

test("the graph has each version that npm installs, below the library that needs it", () => {
  const libraries = [library("npm", "d", "1"), ...lockedLibraries(lock)];
  const purls = [...new Set(libraries.map(({ purl }) => purl))];
  const components = purls.map((purl) => ({ purl, "bom-ref": purl.slice("pkg:npm/".length) }));
  const graph = dependencyGraph("file", [...components, { "bom-ref": "own" }], libraries);
  deepEqual(
    graph.map(({ ref, dependsOn }) => [ref, ...dependsOn].join(" ")),
    [
      // The file also bundles d, so that is a direct dependency.
      "file d@1 a@1 %40scope/b@1 own",
      "a@1 d@1 c@2",
      "%40scope/b@1 c@1",
      "c@2 a@1 e@2",
      "d@1",
      "c@1",
      "e@2",
    ],
  );
});

test("a lock file that lacks a needed library is an error", () => {
  throws(() => lockedLibraries({ packages: { "": { dependencies: { a: "1" } } } }), /lacks a,/);
});

test("the package's libraries are its pinned ones and theirs, without development tools", () => {
  const libraries = lockedLibraries(JSON.parse(readTree("package-lock.json")));
  const direct = libraries.filter(({ isIndirect }) => !isIndirect);
  deepEqual(
    Object.fromEntries(direct.map(({ name, version }) => [name, version])),
    JSON.parse(readTree("package.json")).dependencies,
  );
  const names = libraries.map(({ name }) => name);
  ok(names.includes("pg-protocol") && !names.includes("typescript"));
});
