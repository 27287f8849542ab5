import { deepEqual, equal } from "node:assert/strict";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { createKeys } from "../../exchange/testing/keys.ts";
import type { Link } from "../../wire/link.ts";
import type { Message, NodeId } from "../../wire/messages.ts";
import {
  openStartFiles,
  recordsMax,
  StartRecords,
  type StartRecordsDeps,
} from "./start-records.ts";

const { env } = createSimulatedWorld(1);
const { signer, verifier } = createKeys();
const digest = computeDigest(Buffer.from("layer"));
const layer = { registry: "registry.example", repository: "team/app", digest };

function nodeOf(number: number) {
  const node = String(number).padStart(32, "0") as NodeId;
  const sent: Message[] = [];
  const link = { node, send: (message: Message) => void sent.push(message) } as Link;
  const expiresMs = env.clock.now() + 60_000;
  return {
    link,
    sent,
    ticket: signer.ticket({ digest, node, expiresMs, opening: 1, isSure: true }),
  };
}

function report(records: StartRecords, node: number, pieces: number[], changes: object = {}): void {
  const { link, ticket } = nodeOf(node);
  const start = { pieces, prefetchPieces: 0 };
  records.take(link, { type: "start-report", ...layer, ticket, ...start, ...changes });
}

test("later starts outvote an odd node, however often it reports", () => {
  const records = new StartRecords(env, { verifier });
  report(records, 1, [90, 91, 91, 2], { prefetchPieces: 300 });
  deepEqual(records.find(layer), { pieces: [90, 91, 2], prefetchPieces: 300, isOwn: true });
  report(records, 2, [5, 3, 2]);
  report(records, 3, [5, 3, 2, 8]);
  for (let times = 0; times < 9; times++) report(records, 1, [2, 90, 91], { prefetchPieces: 300 });
  deepEqual(records.find(layer), { pieces: [5, 3, 2], prefetchPieces: 0, isOwn: true });
});

test("each repository has its own record of a shared layer, and falls back to another's", () => {
  const records = new StartRecords(env, { verifier });
  const other = { ...layer, repository: "team/other" };
  report(records, 1, [1]);
  deepEqual(records.find(other), { pieces: [1], prefetchPieces: 0, isOwn: false });
  report(records, 1, [2], other);
  deepEqual([records.find(layer)?.pieces, records.find(other)?.pieces], [[1], [2]]);
});

test("a node without a ticket for the layer can neither change nor read its record", () => {
  const records = new StartRecords(env, { verifier });
  const { ticket } = nodeOf(1);
  report(records, 1, [1]);
  report(records, 2, [2], { ticket });
  deepEqual(records.find(layer)?.pieces, [1]);
  const { link, sent } = nodeOf(2);
  records.take(link, { type: "find-start", request: 7, ...layer, ticket });
  deepEqual(sent, [
    { type: "start-found", request: 7, pieces: [], prefetchPieces: 0, isOwn: false },
  ]);
});

test("records survive a restart, and a damaged file is deleted", async (context) => {
  const cache = await mkdtemp(join(tmpdir(), "sampan-starts-"));
  context.after(() => rm(cache, { recursive: true, maxRetries: 5 }));
  const reopen = async () =>
    new StartRecords(env, { verifier, startFiles: await openStartFiles(env.log, cache) });
  const startFiles = await openStartFiles(env.log, cache);
  report(new StartRecords(env, { verifier, startFiles }), 1, [4, 2]);
  await startFiles.flush();
  deepEqual((await reopen()).find(layer)?.pieces, [4, 2]);

  const [name = ""] = await readdir(join(cache, "starts"));
  const reports = [{ node: "a", pieces: [-1], prefetchPieces: 0 }];
  const record = { repository: "registry.example/team/app", digest, updatedMs: 1, reports };
  await writeFile(join(cache, "starts", name), JSON.stringify(record));
  equal((await reopen()).find(layer), null);
  deepEqual(await readdir(join(cache, "starts")), []);
});

test("the oldest record is deleted at the limit", () => {
  const reports = [{ node: "a", pieces: [1], prefetchPieces: 0 }];
  const loaded = Array.from({ length: recordsMax }, (_, index) => {
    return { repository: `r/${index}`, digest, updatedMs: -index, reports };
  });
  const deleted: string[] = [];
  const startFiles: StartRecordsDeps["startFiles"] = {
    loaded,
    save: (key, record) => void (record === null && deleted.push(key)),
  };
  report(new StartRecords(env, { verifier, startFiles }), 1, [1]);
  deepEqual(deleted, [`r/${recordsMax - 1}@${digest}`]);
});
