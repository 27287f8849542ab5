// Checks every file of BR's log without a cluster. An encrypted log needs no key.

import { IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { timestampMax } from "../../core/index.ts";
import { Metadata } from "../../proto/brpb.ts";
import type { LogStorage } from "../backup/storage.ts";
import {
  type Gap,
  gapOfLogFile,
  type RestoreSpan,
  restorableRanges,
  surveyLog,
} from "./check-log.ts";
import {
  metadataBytesMax,
  readBackupMeta,
  readCheckpoint,
  readLogStart,
  truncationName,
} from "./log-bounds.ts";
import {
  checkpointFolder,
  decodeCheckpoint,
  digestOf,
  metadataFolder,
  parseMetadataName,
} from "./log-chain.ts";
import { sectionBytesMax, sha256Of, unpackSection } from "./log-file.ts";
import { readWhole } from "./whole-files.ts";

export interface LogReport {
  /** The number of log files that were read. */
  readonly files: number;
  readonly problems: readonly string[];
  /** A restore needs a full backup from within its range. */
  readonly ranges: readonly RestoreSpan[];
}

const filesAtOnce = 4;
const allTime = { floorTs: 0n, maxTs: timestampMax };

/** Throws `invalid` or `corrupt` if the storage has no log whose completeness can be checked. */
export async function verifyLog(
  storage: LogStorage,
  onProgress: (done: number, total: number) => void,
): Promise<LogReport> {
  const meta = await readBackupMeta(storage);
  if (meta !== null && meta.endVersion > 0n) {
    throw new IoError(
      "invalid",
      "this is not a log backup; check a full backup with `br debug checksum`",
    );
  }
  if (meta === null || meta.startVersion === 0n) {
    const cause = "the file backupmeta is missing or damaged, or is not that of a log";
    throw new IoError("corrupt", `${cause}; give the location that \`br log start\` was given`);
  }
  const span = { startTs: 0n, restoreTs: timestampMax };
  const survey = (await readCheckpoint(storage)) && (await surveyLog(storage, span));
  if (survey === null) {
    throw new IoError(
      "invalid",
      `cannot verify the log, because ${checkpointFolder} has no intact file of a Sampan store: ` +
        "TiKV wrote the log, its task has only just started, or those files are lost",
    );
  }

  const names: string[] = [];
  for await (const name of storage.list(metadataFolder))
    if (name.endsWith(".meta")) names.push(name);
  const gaps = [...survey.gaps];
  let [done, files] = [0, 0];
  await forEachConcurrently(names, filesAtOnce, async (name) => {
    const metadata = await readMetadata(storage, name);
    if ("cause" in metadata) gaps.push(metadata);
    for (const file of "cause" in metadata ? [] : metadata.fileGroups) {
      // A truncation may be removing the older files, and the lists of tables have no content.
      if (file.maxTs <= survey.firstTs || file.length === 0n) continue;
      files += 1;
      const cause = await findDamage(storage, file);
      if (cause !== null) gaps.push(gapOfLogFile(file.path, cause) ?? { ...allTime, cause });
    }
    onProgress(++done, names.length);
  });
  // A truncation may have started during the check.
  const firstTs = await readLogStart(storage);
  const left = [...gaps, ...(await checkBounds(storage))].filter(({ maxTs }) => maxTs > firstTs);
  const ranges = restorableRanges({ ...survey, firstTs, gaps: left });
  return {
    files,
    problems: [...new Set(left.map(({ cause }) => cause))].sort(),
    ranges: ranges.filter(({ restoreTs, startTs }) => startTs < restoreTs),
  };
}

/** BR reads these files before any restore. */
async function checkBounds(storage: LogStorage): Promise<Gap[]> {
  const causes: string[] = [];
  const truncated = await readWhole(storage, truncationName, metadataBytesMax);
  if (truncated !== null && !/^\d+$/.test(truncated.toString())) {
    causes.push(`the file ${truncationName} is damaged`);
  }
  for await (const name of storage.list(checkpointFolder)) {
    const content = name.endsWith(".ts") ? await readWhole(storage, name, metadataBytesMax) : null;
    if (content === null || decodeCheckpoint(content) !== null) continue;
    causes.push(`the file ${name} is damaged; remove it to use the checkpoint of another store`);
  }
  return causes.map((cause) => ({ ...allTime, cause }));
}

async function readMetadata(
  storage: LogStorage,
  name: string,
): Promise<Pick<Metadata, "fileGroups"> | Gap> {
  const content = await readWhole(storage, name, metadataBytesMax);
  if (content === null) return { fileGroups: [] };
  const cause = `the file ${name} is damaged`;
  const decoded = Metadata.decode(content);
  // BR parses every metadata file, whatever time it restores.
  if (!decoded.ok) return { ...allTime, cause };
  const link = parseMetadataName(name);
  return link === null || link.digest === digestOf(content) ? decoded.value : { ...link, cause };
}

async function findDamage(
  storage: LogStorage,
  { dataFilesInfo, path }: Metadata["fileGroups"][number],
): Promise<string | null> {
  const content = await readWhole(storage, path, sectionBytesMax);
  if (content === null) return `the log file ${path} is missing`;
  for (const section of dataFilesInfo) {
    const { fileEncryptionInfo: encryption, rangeLength, rangeOffset } = section;
    const stored = content.subarray(Number(rangeOffset), Number(rangeOffset + rangeLength));
    const isIntact =
      encryption === null
        ? (await unpackSection(storage.zstd, section, stored)) !== null
        : sha256Of(stored).equals(encryption.checksum);
    if (!isIntact) return `the log file ${path} is damaged`;
  }
  return null;
}
