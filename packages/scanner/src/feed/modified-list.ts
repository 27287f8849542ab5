// Reads `modified_id.csv`, which has a line `time,id` for each record, newest first.

import { ScanError } from "../model.ts";
import { listName } from "./file-names.ts";
import { listBytesMax } from "./limits.ts";
import { isRecordId } from "./record-id.ts";
import { addSkipped, type Skipped } from "./skipped.ts";

export interface Modified {
  readonly id: string;
  readonly modifiedMs: number;
}

/** The rest of a longer line is dropped. No line with a valid id is as long. */
const lineCharsMax = 512;
const pageRecords = 250;
/** Reading ends after this many older lines, so that one line with a wrong time hides nothing. */
const olderLinesMax = 100;

/**
 * Yields pages of the records that were modified after `afterMs`, and adds the lines that it cannot
 * read to `skipped`. It yields at least one page, which may be empty, if any line can be read.
 */
export async function* readModifiedList(
  chunks: AsyncIterable<Uint8Array>,
  afterMs: number,
  skipped: Skipped,
): AsyncGenerator<Modified[]> {
  let page: Modified[] = [];
  let number = 0;
  let olderLines = 0;
  for await (const line of linesOf(chunks)) {
    number += 1;
    if (line === "") continue;
    const record = parseLine(line);
    if (record === null) {
      addSkipped(skipped, listName, `line ${number} is not a time and an id`);
    } else if (record.modifiedMs <= afterMs) {
      olderLines += 1;
      if (olderLines === olderLinesMax) break;
    } else if (page.push(record) === pageRecords) {
      yield page;
      page = [];
    }
  }
  if (page.length > 0 || olderLines > 0) yield page;
}

function parseLine(line: string): Modified | null {
  const [, time = "", field = ""] = /^(\d{4}-[^,]*),(.*)$/s.exec(line) ?? [];
  // CSV quotes an id that has a comma or a quote.
  const id = /^".*"$/s.test(field) ? field.slice(1, -1).replaceAll('""', '"') : field;
  const modifiedMs = Date.parse(time);
  if (Number.isNaN(modifiedMs) || !isRecordId(id)) return null;
  // A substring would keep its whole chunk of the list in memory.
  return { id: Buffer.from(id).toString(), modifiedMs };
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > listBytesMax) throw new ScanError(`${listName} has over ${listBytesMax} bytes`);
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = (lines.pop() ?? "").slice(0, lineCharsMax);
    for (const line of lines) yield line.slice(0, lineCharsMax).trim();
  }
  yield rest.trim();
}
