import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { parseImageName } from "./image-name.ts";

test("an image's name may have this registry's host, a tag and a digest", () => {
  const repository = "team/app";
  const cases = [
    [" team/app:v1 ", { repository, tag: "v1" }],
    ["hub.example:5000/team/app", { repository, tag: "latest" }],
    ["team/app:v1@sha256:ab", { repository, digest: "sha256:ab" }],
    ["other.example:5000/team/app:v1", null],
    ["nginx:1.27", null],
    ["", null],
  ] as const;
  for (const [text, expected] of cases)
    deepEqual(parseImageName(text, "hub.example:5000"), expected, text);
});
