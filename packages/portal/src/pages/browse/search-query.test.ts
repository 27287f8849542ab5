// The kinds of text that users type or paste into the search box.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSearch } from "./search-query.ts";

const digest = `sha256:${"4f".repeat(32)}`;

function describe(text: string): string {
  const query = parseSearch(text);
  if (query.type !== "reference") return `${query.type} ${query.text}`;
  return `${query.repositories.join(" or ")} ${query.digest ?? query.tag ?? "untagged"}`;
}

test("an image reference is found on its own and inside a command", () => {
  const expected = {
    "shop/api:1.4": "shop/api 1.4",
    "localhost:5000/shop/team/api:RC1": "shop/team/api RC1",
    "[::1]:5000/shop/api": "shop/api untagged",
    "r.example/shop/api": "shop/api or r.example/shop/api untagged",
    "my.project/api:1": "my.project/api 1",
    [`shop/api:1.4@${digest}`]: `shop/api ${digest}`,
    "$ docker pull --platform linux/arm64 host:5000/shop/api:1": "shop/api 1",
    "docker run -p 80:80 -v /a/b:/c shop/api": "shop/api untagged",
    '  image: "host:5000/shop/api:1"\n': "shop/api 1",
    "skopeo inspect docker://host/shop/api:1": "shop/api or host/shop/api 1",
    "ollama pull --insecure host:5000/shop/llama:8b": "shop/llama 8b",
    "helm pull oci://host:443/shop/chart --version 1.0.0+b1": "shop/chart 1.0.0_b1",
  };
  for (const [text, meaning] of Object.entries(expected)) assert.equal(describe(text), meaning);
});

test("other text is a vulnerability id, a package, a digest or part of a name", () => {
  const expected = {
    " cve-2021-44228 ": "vulnerability CVE-2021-44228",
    "https://example.com/advisories/GHSA-JFH8-c2jp-5v3q": "vulnerability GHSA-jfh8-c2jp-5v3q",
    "RUSTSEC-2021-0078": "vulnerability RUSTSEC-2021-0078",
    "log4j-core >= 2.0, < 2.17.1": "package log4j-core >= 2.0, < 2.17.1",
    "xz-utils 5.6.0": "package xz-utils 5.6.0",
    "@babel/core@7.1.0": "package @babel/core@7.1.0",
    "pkg:npm/lodash": "package pkg:npm/lodash",
    "package: golang.org/x/net": "package golang.org/x/net",
    "go-2024": "name go-2024",
    [digest]: `artifact ${digest}`,
    "shop/ap": "name shop/ap",
    "docker pull nginx:1.27": "name nginx",
    "docker model pull llama:8b": "name llama",
    "ann@example.com": "name ann@example.com",
    ":": "name :",
    ["a".repeat(5_000)]: `name ${"a".repeat(255)}`,
  };
  for (const [text, meaning] of Object.entries(expected)) assert.equal(describe(text), meaning);
});

test("a text can name the kind of match and the place to search", () => {
  const expected = {
    "1.27": { q: "1.27" },
    "docker pull nginx:1.27": { q: "1.27", repository: "nginx" },
    "Label: release 2": { q: "release 2", by: "label" },
    "in:Shop tag:RC-2024": { q: "RC-2024", by: "tag", project: "shop" },
    "4f4f4f4 in:shop/api": { q: "4f4f4f4", project: "shop", repository: "shop/api" },
  };
  for (const [text, query] of Object.entries(expected)) {
    assert.deepEqual(JSON.parse(JSON.stringify(parseSearch(text))).artifacts, query);
  }
});
