// Stores the records of public content, one file each, in a directory of the piece cache. Versions
// that do not know the directory ignore it.
//
//   CACHE/public/<SHA-256 of the record's key>    JSON, with the content in base64
//
// Crash safety: a write is not synced, because a file that is incomplete or fails its digest is
// deleted at the next start. A deletion is synced, so that refused content does not come back.

import { createHash } from "node:crypto";
import { mkdir, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { errorCode, errorMessage, type Log } from "@sampan/env";
import { parseDigest, verifyDigest } from "@sampan/oci/model";
import { keyOf, type PublicRecord, type PublicRecordStore } from "./public-content.ts";

export interface PublicRecordFiles extends PublicRecordStore {
  /** Resolves when all changes so far are written. */
  flush(): Promise<void>;
}

const directoryName = "public";

/** `cache` is the piece cache's directory. A failed write is logged, and the record is dropped. */
export async function openPublicRecords(log: Log, cache: string): Promise<PublicRecordFiles> {
  const directory = join(cache, directoryName);
  const loaded: PublicRecord[] = [];
  for await (const { path, record } of readAll(directory)) {
    if (record === null) await rm(path, { force: true, recursive: true });
    else loaded.push(record);
  }
  /** Only the latest change to each record is kept. */
  const pending = new Map<string, PublicRecord | null>();
  let writing = Promise.resolve();

  const writePending = async (): Promise<void> => {
    const changes = [...pending];
    pending.clear();
    const failures: unknown[] = [];
    const attempt = (work: Promise<unknown>) => work.catch((error) => failures.push(error));
    await attempt(mkdir(directory, { recursive: true, mode: 0o700 }));
    for (const [key, record] of changes) {
      await attempt(write(join(directory, nameOf(key)), record));
    }
    if (changes.some(([, record]) => record === null)) await attempt(sync(directory));
    if (failures.length === 0) return;
    log.warn("cannot save records of public images", { reason: errorMessage(failures[0]) });
  };

  return {
    // The list is emptied, so that evicted content is not kept in memory.
    loaded: { [Symbol.iterator]: () => loaded.splice(0).values() },
    save(key, record) {
      if (pending.size === 0) writing = writing.then(writePending);
      pending.set(key, record);
    },
    flush: () => writing,
  };
}

/** Reads the records without changing anything, so the node may be running. */
export async function readPublicRecords(cache: string): Promise<PublicRecord[]> {
  const records: PublicRecord[] = [];
  for await (const { record } of readAll(join(cache, directoryName))) {
    if (record !== null) records.push(record);
  }
  return records;
}

async function* readAll(directory: string) {
  const names = await readdir(directory).catch((error: unknown) => {
    if (errorCode(error) === "ENOENT") return [];
    throw error;
  });
  for (const name of names) {
    const path = join(directory, name);
    const record = await readFile(path, "utf8")
      .then(parseRecord)
      .catch(() => null);
    yield { path, record: record !== null && nameOf(keyOf(record)) === name ? record : null };
  }
}

/** Returns null or throws if the file is damaged. */
function parseRecord(text: string): PublicRecord | null {
  const record = JSON.parse(text);
  const digest = parseDigest(record.digest);
  const content = record.content === null ? null : Buffer.from(record.content, "base64");
  const isValid =
    digest.ok &&
    [record.bytes, record.confirmedMs].every(Number.isFinite) &&
    typeof record.mediaType === "string" &&
    typeof record.proved === "boolean" &&
    (content === null || verifyDigest(digest.value, content));
  return isValid ? { ...record, content } : null;
}

async function write(path: string, record: PublicRecord | null): Promise<void> {
  if (record === null) return await rm(path, { force: true });
  const content = record.content === null ? null : Buffer.from(record.content).toString("base64");
  await writeFile(path, JSON.stringify({ ...record, content }), { mode: 0o600 });
}

async function sync(directory: string): Promise<void> {
  const handle = await open(directory, "r");
  await handle.sync().finally(() => handle.close());
}

function nameOf(key: string): string {
  return createHash("sha256").update(key).digest("hex");
}
