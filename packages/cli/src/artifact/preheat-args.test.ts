import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { Terminal } from "../terminal.ts";
import { jobArgs } from "./preheat-args.ts";

test("a manifest's URL names an image, and any other URL a file", async () => {
  const manifests = "https://example.com:5000/v2/team/app/manifests";
  const cases = [
    ["image", `${manifests}/1.0`],
    ["image", `${manifests}/sha256:${"a".repeat(64)}`],
    ["file", `${manifests}/1.0/notes.txt`],
    ["file", "https://example.com/v2/model.bin"],
  ] as const;
  for (const [type, url] of cases) {
    // With a header, no saved login is read from the terminal's environment.
    const args = await jobArgs({} as Terminal, url, { header: ["Authorization: Bearer a"] });
    deepEqual(args, { ...args, type, url });
  }
});
