// The SCAN_DATA_EXPORT job, which writes a project's findings to a CSV file, and the loop that
// deletes expired files.

import { setImmediate } from "node:timers/promises";
import { assert, type Clock, type Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  filterOf,
  findProjectById,
  type JobKind,
  type Loop,
  loop,
  readAge,
  withSnapshot,
} from "../../base/index.ts";
import { findingFilter } from "./excerpts.ts";
import {
  chunkBytes,
  createExportFile,
  deleteExportFile,
  type ExportFile,
  exportFiles,
  isExpired,
  putChunk,
} from "./export-files.store.ts";
import { parseExportFilter } from "./export-filter.core.ts";
import { labelIdsOfImage, tagsOfImage } from "./image-names.store.ts";
import { findingsOf, type ScanSource, scannedImages } from "./scanned-images.ts";

export const scanDataExport = "SCAN_DATA_EXPORT";

export type ExportParameters = {
  readonly owner: string;
  readonly projectId: number;
  readonly labels: readonly number[];
  readonly repositories: string;
  readonly tags: string;
  readonly cveIds: string;
  /** The requester's repository limit, if it has one. */
  readonly limit?: readonly string[];
};

/** The attributes that a successful run adds to its execution. */
export type ExportResult = {
  readonly file: string;
  readonly chunks: number;
  readonly bytes: number;
  readonly rows: number;
};

/** About a million rows. */
const defaultBytesMax = 256 * 1024 * 1024;
/** How many exports of one requester are retained. */
const retainedMax = 10;
const cleanupIntervalMs = 3_600_000;

export function createExportJob(source: ScanSource, bytesMax = defaultBytesMax): JobKind {
  const { store } = source;
  return {
    name: scanDataExport,
    effects: "none",
    runsMax: 1,
    triesMax: 1,
    kept: retainedMax,
    async run({ env, log, report }, attributes, signal) {
      const parameters = attributes as ExportParameters;
      const file = { id: env.random.uuid(), owner: parameters.owner, createdMs: env.clock.now() };
      await deleteOldest(store, file.owner);
      await createExportFile(store, file);
      try {
        const result = await writeFile(
          store,
          file.id,
          linesOf(source, parameters, signal),
          bytesMax,
        );
        log.info(`exported ${result.rows} rows (${result.bytes} bytes)`);
        report(result);
      } catch (error) {
        // If this fails too, the file is deleted when it expires.
        await deleteExportFile(store, file.id).catch(() => undefined);
        throw error;
      }
    },
  };
}

/** Yields the header, and then the CSV lines of each selected image. */
async function* linesOf(
  source: ScanSource,
  parameters: ExportParameters,
  signal: AbortSignal,
): AsyncGenerator<readonly string[]> {
  const { store } = source;
  const { projectId, labels } = parameters;
  const filter = parseExportFilter(parameters);
  assert(filter.ok, "the route validated the filter");
  const { hasRepository, hasTag, hasFinding } = filter.value;
  const project = await withSnapshot(store, (reader) => findProjectById(reader, projectId));
  if (project === null) throw new Error(`cannot export project ${projectId}: it was deleted`);

  const { csvHeader, findingLine } = await import("./export-csv.ts");
  yield [csvHeader];
  const select = parameters.cveIds === "" ? null : findingFilter(hasFinding);
  const allowed = filterOf(parameters.limit);
  for await (const image of scannedImages(source, project.name)) {
    signal.throwIfAborted();
    const { repository, digest } = image;
    if (!allowed.has(repository)) continue;
    const { summary, scanner } = image.scan.result;
    if (summary.total === 0 || !hasRepository(repository.slice(project.name.length + 1))) continue;
    if (hasTag !== null) {
      const tags = await withSnapshot(store, (reader) => tagsOfImage(reader, image));
      if (!tags.some(hasTag)) continue;
    }
    if (labels.length > 0) {
      const ids = await withSnapshot(store, (reader) => labelIdsOfImage(reader, image));
      if (!ids.some((id) => labels.includes(id))) continue;
    }
    if (select !== null && select(await findingsOf(source, image)).length === 0) continue;
    // The file has more columns than an excerpt. Pulls are served between two reports.
    await setImmediate();
    const report = await withSnapshot(store, (reader) => source.reports.report(reader, image));
    const findings = report?.findings ?? [];
    const columns = { repository, digest, scanner: scanner.name };
    yield findings.filter(hasFinding).map((finding) => findingLine(columns, finding));
  }
}

async function writeFile(
  store: Store,
  file: string,
  batches: AsyncIterable<readonly string[]>,
  bytesMax: number,
): Promise<ExportResult> {
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  let bytes = 0;
  let chunks = 0;
  let lineCount = 0;
  const flush = async (): Promise<void> => {
    await putChunk(store, file, chunks, Buffer.concat(pending));
    chunks += 1;
    pending = [];
    pendingBytes = 0;
  };
  for await (const lines of batches) {
    for (const line of lines) {
      const encoded = Buffer.from(line);
      pending.push(encoded);
      pendingBytes += encoded.length;
      bytes += encoded.length;
      lineCount += 1;
      if (bytes > bytesMax) {
        throw new Error(
          `the export exceeds ${bytesMax / 2 ** 20} MiB; select fewer repositories, tags or CVEs`,
        );
      }
      if (pendingBytes >= chunkBytes) await flush();
    }
  }
  if (pendingBytes > 0) await flush();
  return { file, chunks, bytes, rows: lineCount - 1 };
}

/** Makes space for one more file of the owner. */
async function deleteOldest(store: Store, owner: string): Promise<void> {
  const own: ExportFile[] = [];
  for await (const file of exportFiles(store)) {
    if (file.owner === owner) own.push(file);
  }
  own.sort((a, b) => b.createdMs - a.createdMs);
  for (const { id } of own.slice(retainedMax - 1)) await deleteExportFile(store, id);
}

export async function deleteExpiredExports(store: Store, clock: Clock): Promise<void> {
  for await (const file of exportFiles(store)) {
    const ageMs = await readAge(clock, store, [file.createdMs]);
    if (isExpired(file, file.createdMs + ageMs)) await deleteExportFile(store, file.id);
  }
}

export function createExportCleanup(env: Env, store: Store): Loop {
  const run = () => deleteExpiredExports(store, env.clock);
  return loop({
    name: "cleanup of exports",
    effects: "none",
    everyMs: cleanupIntervalMs,
    delayMs: 60_000,
    run,
  });
}
