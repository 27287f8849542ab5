// Restores the source's log into empty clusters, and tries the restores that must be refused.

import assert from "node:assert/strict";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { ListObjectsV2Command } from "@aws-sdk/client-s3";
import type { Minio } from "../../servers/minio-server.ts";
import { advanceSafePoint } from "../timestamps.ts";
import { logFindings, verifyLog } from "./commands.ts";
import { assertRestored, type Moment } from "./moment.ts";
import { endOfLog, momentOf, type Source } from "./source.ts";
import type { Target } from "./targets.ts";

function restorePoint(
  { br }: Target,
  full: string,
  log: string,
  timestamp: bigint,
): Promise<string> {
  return br(
    "restore",
    "point",
    "--full-backup-storage",
    full,
    "-s",
    log,
    "--restored-ts",
    `${timestamp}`,
  );
}

async function restoreMoment(
  target: Target,
  full: string,
  log: string,
  moment: Moment,
): Promise<void> {
  await restorePoint(target, full, log, moment.timestamp);
  await assertRestored(target.sql, moment);
  assert.deepEqual(await logFindings(target.pd), []);
}

export async function restoreBeforeDelete(source: Source, target: Target): Promise<void> {
  const { firstFull, log } = source.storage;
  const end = await endOfLog(target.br, log);
  for (const outside of [1n, end + 1n]) {
    await assert.rejects(
      restorePoint(target, firstFull, log, outside),
      RegExp(`existed log from .* to ${end}`),
    );
  }
  await restoreMoment(target, firstFull, log, momentOf(source, "beforeDelete"));
}

export async function restoreAfterFaults(source: Source, target: Target): Promise<void> {
  const { firstFull, log } = source.storage;
  await restoreMoment(target, firstFull, log, momentOf(source, "afterFaults"));
}

export async function restoreTruncated(
  source: Source,
  target: Target,
  minio: Minio,
): Promise<void> {
  const { firstFull, log, secondFull } = source.storage;
  const { host, pathname } = new URL(log);
  const list = new ListObjectsV2Command({ Bucket: host, Prefix: `${pathname.slice(1)}/v1/` });
  const fileCount = async () => (await minio.s3.send(list)).KeyCount ?? 0;
  const before = await fileCount();
  const until = momentOf(source, "afterFaults").timestamp;
  await target.br("log", "truncate", "--until", `${until}`, "--yes", "-s", log);
  assert.ok((await fileCount()) < before, "the truncation deleted no file");

  const moment = momentOf(source, "afterPause");
  await advanceSafePoint(target.pd, moment.timestamp + 1n);
  await assert.rejects(restorePoint(target, firstFull, log, moment.timestamp), /gap between/);
  await restoreMoment(target, secondFull, log, moment);
}

/** Each attempt resumes the one before it, from BR's checkpoint. */
export async function restoreDamaged(source: Source, target: Target): Promise<void> {
  const { directoryLog, secondFull } = source.storage;
  const moment = momentOf(source, "last");
  const folder = new URL(directoryLog).pathname;
  const [data] = (await readFiles(folder, ".log")).sort((a, b) => b.bytes.length - a.bytes.length);
  assert.ok(data !== undefined, "the log has no data file");
  const meta = (await readFiles(folder, ".meta")).find(({ bytes }) =>
    bytes.includes(basename(data.path)),
  );
  assert.ok(meta !== undefined, `no metadata file lists ${data.path}`);

  const middle = data.bytes.length >> 1;
  const flipped = data.bytes.map((byte, at) => (at === middle ? byte ^ 1 : byte));
  const range = "the log can be restored from";
  const faults = [
    { file: meta, content: null, error: `is missing; ${range}` },
    { file: meta, content: "", error: `is damaged; ${range}` },
    // If the file also has schema keys, BR fails before it contacts a store, and names no range.
    { file: data, content: null, error: basename(data.path) },
    { file: data, content: flipped, error: `${basename(data.path)}.*${range}` },
  ];
  for (const { content, error, file } of faults) {
    await (content === null ? rm(file.path) : writeFile(file.path, content));
    assert.match(await verifyLog(directoryLog), /^1 the .* is (missing|damaged)/);
    await assert.rejects(
      restorePoint(target, secondFull, directoryLog, moment.timestamp),
      RegExp(error, "s"),
    );
    await writeFile(file.path, file.bytes);
  }
  await restoreMoment(target, secondFull, directoryLog, moment);
}

/** This destroys the log. */
export async function restoreWithoutMetadata(source: Source, target: Target): Promise<void> {
  const { directoryLog, secondFull } = source.storage;
  assert.match(await verifyLog(directoryLog), /^0 BR's log is intact/);
  await rm(join(new URL(directoryLog).pathname, "v1", "backupmeta"), { recursive: true });
  assert.match(await verifyLog(directoryLog), /^1 the file .* is missing/);
  await restorePoint(target, secondFull, directoryLog, momentOf(source, "last").timestamp);
  assert.deepEqual(await logFindings(target.pd), ["kv-log-restore-empty"]);
}

async function readFiles(
  folder: string,
  suffix: string,
): Promise<{ path: string; bytes: Buffer }[]> {
  const names = await readdir(folder, { recursive: true });
  const paths = names.filter((name) => name.endsWith(suffix)).map((name) => join(folder, name));
  return Promise.all(paths.map(async (path) => ({ path, bytes: await readFile(path) })));
}
