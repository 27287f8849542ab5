// Reads Harbor's configuration as a document, and applies it to Sampan. On a new Harbor,
// SAMPAN_REWRITE=1 also records the responses that packages/state/src/read.test.ts replays.

import { deepEqual, ok } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type Api,
  applyChanges,
  type Document,
  planChanges,
  readDocument,
  secretsIn,
} from "@sampan/state";
import { root } from "../../harness/root.ts";
import type { Check } from "../client.ts";
import { fillConfiguration } from "./fill-configuration.ts";
import { apiOf, type Site, startSampan } from "./servers.ts";

const recording = join(root, "packages/state/src/testdata/harbor-responses.jsonl");
const isRecording = process.env["SAMPAN_REWRITE"] === "1";

export async function documentChecks(site: Site): Promise<Check[]> {
  const { prefix } = await fillConfiguration(site, isRecording ? "acme" : undefined);
  const sampan = apiOf(await startSampan(site));
  const run = async () => {
    const document = ownPart(await readHarbor(apiOf(site.harbor)), prefix);
    for (const { secret } of secretsIn(document)) secret.fill(secret.value ?? "user:secret");
    const plan = async () => planChanges((await readDocument(sampan)).document, document);
    const { changes, problems } = await plan();
    deepEqual(problems, []);
    ok(changes.some(({ kind }) => kind === "retention policy"));
    const outcomes = await applyChanges(sampan, changes, { keepGoing: true });
    deepEqual(
      outcomes.flatMap(({ change, error }) => (error ? `${change.name}: ${error}` : [])),
      [],
    );
    deepEqual((await plan()).changes, []);
  };
  return [{ name: "gives a document that Sampan accepts and reads back unchanged", run }];
}

async function readHarbor(harbor: Api): Promise<Document> {
  const lines = new Set<string>();
  const { document } = await readDocument({
    url: harbor.url,
    async send(method, path) {
      const response = await harbor.send(method, path);
      lines.add(`${JSON.stringify([path, response.status, response.body])}\n`);
      return response;
    },
  });
  if (isRecording) await writeFile(recording, [...lines].sort().join(""));
  return document;
}

/** Leaves out the objects of earlier runs, whose endpoints no longer respond. */
function ownPart({ default_scanner: _, ...document }: Document, prefix: string): Document {
  const own = (section: unknown) =>
    Array.isArray(section) ? section.filter(({ name }) => name.startsWith(prefix)) : section;
  return Object.fromEntries(Object.entries(document).map(([name, each]) => [name, own(each)]));
}
