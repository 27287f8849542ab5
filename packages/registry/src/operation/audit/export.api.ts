// Streams the audit log as a file, oldest entry first. It holds one page in memory at a time.

import { Readable } from "node:stream";
import { type ApiEvent, changeText, csvLine } from "../../base/index.ts";

/** Concurrent exports per process and per account. Further clients must retry later. */
const exportsMax = 8;
const exportsOfUserMax = 2;

const columns = [
  "id",
  "op_time",
  "username",
  "client_address",
  "credential",
  "operation",
  "resource_type",
  "resource",
  "operation_result",
  "operation_description",
] as const;

export const exportFormats = {
  csv: {
    type: "text/csv; charset=utf-8",
    header: csvLine([...columns, "changes"]),
    line: (entry: ApiEvent) =>
      csvLine([
        ...columns.map((name) => String(entry[name] ?? "")),
        (entry.changes ?? []).map(changeText).join(", "),
      ]),
  },
  jsonl: {
    type: "application/x-ndjson",
    header: "",
    line: (entry: ApiEvent) => `${JSON.stringify(entry)}\n`,
  },
} as const;

type Format = keyof typeof exportFormats;
type Pages = AsyncIterable<readonly ApiEvent[]>;

export interface Exports {
  /** Returns null at a limit. If `pages` throws, the connection is cut, so the file never looks complete. */
  open(user: string, format: Format, pages: Pages): Readable | null;
  /** Cuts all exports, so that they do not delay a shutdown. */
  end(): void;
}

export function createExports(): Exports {
  const users = new Map<Readable, string>();
  return {
    open(user, format, pages) {
      const own = [...users.values()].filter((other) => other === user);
      if (users.size >= exportsMax || own.length >= exportsOfUserMax) return null;
      const stream = Readable.from(textOf(format, pages), { highWaterMark: 1 });
      users.set(stream, user);
      return stream.once("close", () => users.delete(stream));
    },
    end() {
      for (const stream of users.keys()) stream.destroy();
    },
  };
}

async function* textOf(format: Format, pages: Pages): AsyncGenerator<string> {
  const { header, line } = exportFormats[format];
  yield header;
  for await (const page of pages) yield page.map(line).join("");
}
