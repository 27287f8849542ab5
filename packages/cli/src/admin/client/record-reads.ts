// Sends a change only if its record is still what the command has read (ADR 0080).

import { isObject } from "@sampan/env/parse";
import { hasSameContent, unknownETag } from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";
import { recordChanged } from "./server-errors.ts";
import type { ApiResponse } from "./transport.ts";

type Write<Answer> = (condition?: Readonly<Record<string, string>>) => Promise<Answer>;

export function createRecordReads(get: (path: string) => Promise<ApiResponse>) {
  /** The GET that returned each record, as its body or as a row of it. */
  const reads = new WeakMap<object, { readonly path: string; readonly answer: ApiResponse }>();

  function remember(path: string, answer: ApiResponse): void {
    for (const record of recordsIn(answer)) reads.set(record, { path, answer });
  }

  /** A list has no ETag for each row, so a record that came from one is read again. Harbor sends none. */
  async function ifUnchanged<Answer extends ApiResponse>(
    path: string,
    basedOn: object,
    write: Write<Answer>,
  ): Promise<Answer> {
    const read = reads.get(basedOn);
    const current = read?.path === path ? read.answer : await get(path);
    if (current.status === 403 && read !== undefined) return ifListed(read.path, basedOn, write);
    const etag = current.status === 200 ? current.headers.get("etag") : null;
    if (!etag) return write();
    if (!hasSameContent(current.body, basedOn)) throw new CommandFailure(recordChanged);
    return write({ "if-match": etag });
  }

  /** A caller that may not read the record gets its ETag from a refusal, and then compares its row. */
  async function ifListed<Answer extends ApiResponse>(
    listPath: string,
    basedOn: object,
    write: Write<Answer>,
  ): Promise<Answer> {
    const refused = await write({ "if-match": unknownETag });
    const etag = refused.status === 412 ? refused.headers.get("etag") : null;
    if (!etag) return refused;
    const isSame = recordsIn(await get(listPath)).some((row) => hasSameContent(row, basedOn));
    if (!isSame) throw new CommandFailure(recordChanged);
    return write({ "if-match": etag });
  }

  return { remember, ifUnchanged };
}

const recordsIn = ({ body }: ApiResponse): object[] => [body].flat().filter(isObject);
