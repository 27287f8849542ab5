// Converts OSV records one at a time and writes them to a file in pages. It blocks its thread.

import { writeFileSync } from "node:fs";
import { basename } from "node:path";
import { errorMessage } from "@sampan/env";
import { ScanError } from "../model.ts";
import type { RecordFile } from "./archive.ts";
import { type ReadStored, recordFormatOf, type StoredRecord } from "./feed-update.ts";
import { IdFile } from "./id-file.ts";
import { type Input, openInput } from "./input.ts";
import { convertedBytesMax, expandedBytesMax, recordBytesMax, recordsMax } from "./limits.ts";
import { type ParsedRecord, parseRecord } from "./record.ts";
import { addSkipped, noneSkipped, type Skipped } from "./skipped.ts";
import { VersionLists } from "./version-lists.ts";

export interface Conversion {
  readonly ecosystem: string;
  readonly input: Input;
  readonly outputFd: number;
  /** An empty file, which becomes the `IdFile` of the records that were met. */
  readonly idsFd: number;
}

export interface Observer {
  report(done: number, total: number): void;
  /** Without it, every record is parsed, even if it is stored unchanged. */
  readonly readStored: ReadStored | null;
}

export interface Output {
  /** The size of each page in the output. A page is a JSON array of `FeedRecord`. */
  readonly pageBytes: readonly number[];
  readonly count: number;
  /** The records that are not in the output because they are stored as they are. */
  readonly unchanged: number;
  readonly skipped: Skipped;
  readonly newestMs: number;
}

const pageRecords = 250;
const pageChars = 256 * 1024;

/** Skips a record that cannot be used. Throws a `ScanError` if the input as a whole is damaged. */
export async function convert(
  { ecosystem, input, outputFd, idsFd }: Conversion,
  { report, readStored }: Observer,
): Promise<Output> {
  const { total, files } = await openInput(input);
  if (total > recordsMax) throw new ScanError(`it has more than ${recordsMax} records`);
  const writer = new PageWriter(outputFd);
  const ids = IdFile.create(idsFd, total);
  const skipped = noneSkipped();
  const lists = new VersionLists();
  let unchanged = 0;
  let newestMs = 0;
  let expandedBytes = 0;
  let done = 0;

  async function convertFile(file: RecordFile, stored: StoredRecord | null): Promise<void> {
    if (file.bytes <= recordBytesMax) expandedBytes += file.bytes;
    if (expandedBytes > expandedBytesMax) {
      throw new ScanError(`its records have more than ${expandedBytesMax} bytes in total`);
    }
    let parsed: ParsedRecord;
    let checksum: string;
    try {
      if (file.bytes > recordBytesMax) throw new Error(`it has more than ${recordBytesMax} bytes`);
      checksum = `${recordFormatOf(ecosystem)} ${file.bytes} ${file.crc().toString(36)}`;
      if (stored?.checksum === checksum && ids.add(idOf(file), "usable")) {
        unchanged += 1;
        newestMs = Math.max(newestMs, stored.modifiedMs);
        return;
      }
      parsed = parseRecord(await file.read(), ecosystem, lists);
    } catch (error) {
      ids.add(idOf(file), "skipped");
      addSkipped(skipped, idOf(file), errorMessage(error));
      return;
    }
    const { record, flaw } = parsed;
    if (!ids.add(record.id, "usable")) {
      addSkipped(skipped, record.id, "an earlier record has the same id");
      return;
    }
    newestMs = Math.max(newestMs, record.modifiedMs);
    // Without a checksum, each full load reads the record again, and so counts its flaw again.
    if (flaw !== null) addSkipped(skipped, record.id, flaw);
    writer.add(JSON.stringify(flaw === null ? { ...record, checksum } : record));
  }

  for await (const page of pagesOf(files)) {
    report(done, total);
    const stored = (await readStored?.(page.map(idOf))) ?? [];
    for (const [index, file] of page.entries()) await convertFile(file, stored[index] ?? null);
    done += page.length;
    if (done > total) throw new ScanError("files were added while it was being read");
  }
  writer.flush();
  return { pageBytes: writer.pageBytes, count: writer.count, unchanged, skipped, newestMs };
}

/** OSV names each file after its record. */
function idOf({ name }: RecordFile): string {
  return basename(name, ".json");
}

async function* pagesOf<T>(items: AsyncIterable<T> | Iterable<T>): AsyncGenerator<T[]> {
  let page: T[] = [];
  for await (const item of items) {
    if (page.push(item) < pageRecords) continue;
    yield page;
    page = [];
  }
  if (page.length > 0) yield page;
}

class PageWriter {
  readonly pageBytes: number[] = [];
  count = 0;
  readonly #fd: number;
  #records: string[] = [];
  #chars = 0;
  #writtenBytes = 0;

  constructor(fd: number) {
    this.#fd = fd;
  }

  add(json: string): void {
    this.#records.push(json);
    this.#chars += json.length;
    this.count += 1;
    if (this.#records.length >= pageRecords || this.#chars >= pageChars) this.flush();
  }

  flush(): void {
    if (this.#records.length === 0) return;
    const page = Buffer.from(`[${this.#records.join(",")}]`, "utf8");
    this.#writtenBytes += page.length;
    if (this.#writtenBytes > convertedBytesMax) {
      throw new ScanError(`its advisories have more than ${convertedBytesMax} bytes in total`);
    }
    writeFileSync(this.#fd, page);
    this.pageBytes.push(page.length);
    this.#records = [];
    this.#chars = 0;
  }
}
