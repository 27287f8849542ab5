import { deepEqual, equal, rejects, throws } from "node:assert/strict";
import { test } from "node:test";
import { err, ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryFileSource, type OriginSource } from "@sampan/p2p/files";
import { checkDistinct, listDownloads } from "./listing.ts";

test("a listing sleeps through an announced wait, unless that passes the time limit", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const url = "https://files.example/data/";
  const limit = err({ status: 429, challenge: null, message: "rate limit", retryAfterMs: 50_000 });
  const endMs = clock.monotonic() + limit.error.retryAfterMs;
  async function* page(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('<a href="model.bin">');
  }
  const origin: OriginSource = {
    stat: createMemoryFileSource().stat,
    read: async () => (clock.monotonic() < endMs ? limit : ok(page())),
    get: async () => limit,
    listFtp: async () => limit,
    close: () => undefined,
  };
  const notices: string[] = [];
  const deps = { clock, origin, notice: (text: string) => void notices.push(text) };
  const file = { url, headers: [], filteredQueryParams: [] };
  const listing = { file, s3: { variables: {} }, directory: { filesMax: 9, concurrentFiles: 1 } };
  const list = (timeoutMs: number | null) =>
    world.drive(listDownloads(deps, { ...listing, timeoutMs }, new AbortController().signal));
  await rejects(list(10_000), /passes the limit of 10 s/);
  equal((await list(null))[0].path, "model.bin");
  deepEqual(notices, ["rate limit; the source asks for a wait of 50 s; waiting"]);
});

test("names that differ only in case are refused where one file would replace the other", () => {
  const files = [{ path: "docs/README" }, { path: "other" }, { path: "docs/readme" }];
  checkDistinct(files, "linux");
  checkDistinct(files.slice(1), "darwin");
  throws(() => checkDistinct(files, "win32"), /"docs\/README" and "docs\/readme" are one file/);
  throws(() => checkDistinct([{ path: "\u00e9" }, { path: "e\u0301" }], "darwin"), /one file/);
});
