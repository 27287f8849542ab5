// Starts a Sampan, and a server that replays a real Harbor's replies to an import.

import { ok } from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { readDocument } from "@sampan/state";
import { type ImportOptions, importHarbor } from "@sampan/state/harbor";
import { createEnds } from "../suite.ts";
import { connectSides, notFound, type Replies, serveReplies } from "./content-sides.ts";
import { importRecording, recordedStubHost } from "./import-command.ts";
import { startSampanInProcess } from "./servers.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const defaults = {
  database: null,
  dryRun: false,
  finish: false,
  overwrite: false,
  merge: [],
  onProgress() {},
};

export async function startReplay(t: TestContext) {
  const ends = createEnds();
  t.after(() => ends.run());
  const folder = await mkdtemp(join(tmpdir(), "sampan-import-"));
  ends.add(() => rm(folder, { recursive: true }));
  const endpoint = await serveReplies(async () => ({ status: 200, json: {} }));
  ends.add(endpoint.close);
  const recording = (await readFile(importRecording, "utf8")).replaceAll(
    recordedStubHost,
    new URL(endpoint.url).host,
  );
  const replies: Replies = Object.fromEntries(
    recording
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  );
  const harbor = await serveReplies(async (path) => replies[path] ?? notFound);
  ends.add(harbor.close);
  const sampan = await startSampanInProcess({ folder, atEnd: ends.add });
  const sides = connectSides(harbor, sampan);
  ends.add(sides.close);

  /** Changes the replies whose paths start with `path`, to stand for a change in Harbor. */
  function edit(path: string, from: string | RegExp, to: string): void {
    const before = JSON.stringify(replies);
    for (const [key, reply] of Object.entries(replies)) {
      if (key.startsWith(`/api/v2.0${path}`))
        reply.json = JSON.parse(JSON.stringify(reply.json).replace(from, to));
    }
    ok(JSON.stringify(replies) !== before, `${path} does not contain ${from}`);
  }
  const empty = (path: string) => edit(path, /.*/, "[]");
  // These cannot be imported without Harbor's database.
  for (const path of ["/scanners", "/p2p/preheat/instances", "/projects/acme-team/preheat"])
    empty(path);

  return {
    folder,
    harbor,
    endpoint,
    sampan,
    sides,
    replies,
    edit,
    empty,
    run: (options: Partial<ImportOptions> = {}, api = sides.sampan.api) =>
      importHarbor(
        env,
        { ...sides, sampan: { ...sides.sampan, api } },
        { ...defaults, ...options },
      ),
    async read() {
      const { document } = await readDocument(sides.sampan.api);
      return { ...document, team: document.projects?.find(({ name }) => name === "acme-team") };
    },
  };
}
