import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { HttpClient, HttpResponse } from "@sampan/oci/remote";
import { routeSmallFiles, streakMin } from "./small-file-routing.ts";

test("only files like a run of small ones bypass the threads, until one is large", async () => {
  const used: string[] = [];
  const clientOf = (name: string): HttpClient => ({
    async send({ url }) {
      used.push(name);
      const length = url.pathname.includes("large") ? "9000000" : "10";
      const header = (wanted: string) => (wanted === "content-length" ? length : null);
      return { status: 200, header } as HttpResponse;
    },
    close() {},
  });
  const http = routeSmallFiles(clientOf("thread"), clientOf("direct"));
  const run = Array.from({ length: streakMin }, (_, index) => `${index}.json`);
  for (const name of [...run, "a.json", "a.bin", "sub/a.json", "large.json", "b.json"]) {
    const url = new URL(`https://files.example/d/${name}`);
    await http.send({ method: "GET", url, headers: { range: "bytes=0-" }, repeatable: true });
  }
  deepEqual(used.slice(streakMin - 1), [
    "thread",
    "direct",
    "thread",
    "thread",
    "direct",
    "thread",
  ]);
});
