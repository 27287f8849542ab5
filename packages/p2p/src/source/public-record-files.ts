// The files in which a node keeps what it needs during an outage, as JSON.
//
//   CACHE/public/     records of public content, with the content in base64
//   CACHE/private/    records of private content, apart so that no release takes them for public
//   CACHE/logins/     the registries' last verdicts on logins

import { join } from "node:path";
import type { Log } from "@sampan/env";
import { parseDigest, verifyDigest } from "@sampan/oci/model";
import { type StoredVerdict, verdictKey } from "./login-grants.ts";
import { keyOf, type PublicRecord } from "./public-content.ts";
import {
  openRecordFiles,
  type RecordFiles,
  type RecordFormat,
  readRecordFiles,
} from "./record-files.ts";

export interface PrivateRecordFiles {
  readonly records: RecordFiles<PublicRecord>;
  readonly verdicts: RecordFiles<StoredVerdict>;
}

/** `cache` is the piece cache's directory. */
export function openPublicRecords(log: Log, cache: string): Promise<RecordFiles<PublicRecord>> {
  return openRecordFiles(log, join(cache, "public"), contentFormat);
}

export async function openPrivateRecords(log: Log, cache: string): Promise<PrivateRecordFiles> {
  return {
    records: await openRecordFiles(log, join(cache, "private"), contentFormat),
    verdicts: await openVerdicts(log, join(cache, "logins")),
  };
}

export function openVerdicts(log: Log, directory: string): Promise<RecordFiles<StoredVerdict>> {
  return openRecordFiles(log, directory, verdictFormat);
}

/** Reads the records without changing anything, so the node may be running. */
export function readPublicRecords(cache: string): Promise<PublicRecord[]> {
  return readRecords(join(cache, "public"));
}

export function readPrivateRecords(cache: string): Promise<PublicRecord[]> {
  return readRecords(join(cache, "private"));
}

async function readRecords(directory: string): Promise<PublicRecord[]> {
  const records: PublicRecord[] = [];
  for await (const { record } of readRecordFiles(directory, contentFormat)) {
    if (record !== null) records.push(record);
  }
  return records;
}

const contentFormat: RecordFormat<PublicRecord> = {
  keyOf,
  format(record) {
    const content = record.content === null ? null : Buffer.from(record.content).toString("base64");
    return JSON.stringify({ ...record, content });
  },
  parse(text) {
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
  },
};

const verdictFormat: RecordFormat<StoredVerdict> = {
  keyOf: verdictKey,
  format: (verdict) => JSON.stringify(verdict),
  parse(text) {
    const verdict = JSON.parse(text);
    const isValid =
      [verdict.repository, verdict.salt, verdict.hash].every(
        (field) => typeof field === "string",
      ) &&
      typeof verdict.isAllowed === "boolean" &&
      Number.isFinite(verdict.atMs);
    return isValid ? verdict : null;
  },
  isRefusal: ({ isAllowed }) => !isAllowed,
};
