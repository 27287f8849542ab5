// Asks the supernodes whether a caller may read a file. The piece store serves a file only with
// such a grant, because only a supernode can compute a file's ID.

import { type Env, err, ok, type Result } from "@sampan/env";
import { type RateLimiter, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { createFileCaller, type FileCaller } from "../../files/file-caller.ts";
import { filterUrl, requestKey } from "../../files/file-identity.ts";
import { parseFileRequest, refusal } from "../../files/file-request.ts";
import type { FileRequest } from "../../files/file-source.ts";
import type { Refusal } from "../../source/source.ts";
import { fileListMax, versionCharsMax } from "../../wire/file-messages.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";

export interface FileGrant {
  readonly caller: FileCaller;
  /** Null unless the request named the current version, and it fits in the supernode's cache. */
  readonly ticket: Uint8Array | null;
  /** The whole file, if it is small and came from `fetch`. */
  readonly content?: Uint8Array | undefined;
}

type Answer = Result<FileGrant, Refusal>;

/** A refusal with a status of 500 or more means that the swarm cannot supply the file. */
export interface FileAccess {
  /** Always asks a supernode. An empty `version` asks only for the file's description. */
  ask(file: FileRequest, version: string, signal: AbortSignal): Promise<Answer>;
  /** Asks for the file's description, and for its content if it is small. */
  fetch(file: FileRequest, signal: AbortSignal): Promise<Answer>;
  /** Like `ask`, but reuses a recent grant, because a download reads many ranges. */
  find(file: FileRequest, version: string, signal: AbortSignal): Promise<Answer>;
}

const grantMs = 5_000;
const grantsMax = 256;

interface Question {
  readonly version: string;
  readonly wantsContent?: true;
}

/** The content of small files counts towards `limiter`, which the swarms share. */
export function createFileAccess(
  env: Env,
  supernodes: Pick<Supernodes, "findFile">,
  limiter: RateLimiter,
): FileAccess {
  const flights = new SingleFlight<string, Answer>();
  const grants = new BoundedCache<string, FileGrant>({
    max: grantsMax,
    clock: env.clock,
    ttlMs: grantMs,
  });

  const askSupernode = async (
    file: FileRequest,
    { version, wantsContent }: Question,
    signal: AbortSignal,
  ): Promise<Answer> => {
    const { names, url } = filterUrl(file);
    if (names.length > fileListMax || version.length > versionCharsMax) {
      return err(refusal(501, "too many filtered query parameters, or the version is too long"));
    }
    const headers = file.headers.map(([name, value]) => ({ name, value }));
    const query = { url: file.url, headers, filteredQueryParams: names, version, wantsContent };
    const answer = await supernodes.findFile(url, query, signal);
    if (answer === null) {
      return err(refusal(503, "no supernode that distributes files is responding"));
    }
    if (!answer.ok) return answer;
    const found = answer.value;
    const info = {
      bytes: found.bytes,
      version: found.version,
      ranges: found.ranges,
      headers: Object.fromEntries(found.headers.map(({ name, value }) => [name, value])),
    };
    const ticket = found.ticket.length > 0 ? found.ticket : null;
    // A copy does not depend on the frame's buffer.
    const content = found.content?.length === found.bytes ? Buffer.from(found.content) : undefined;
    limiter.spend(content?.length ?? 0);
    if (content && limiter.debtMs() > 0) await env.clock.sleep(limiter.debtMs(), signal);
    return ok({ caller: createFileCaller(file, info, found.id), ticket, content });
  };

  const get = async (
    file: FileRequest,
    { mayReuse, ...question }: Question & { readonly mayReuse: boolean },
    signal: AbortSignal,
  ): Promise<Answer> => {
    const url = parseFileRequest(file);
    if (!url.ok) return url;
    const { version, wantsContent } = question;
    const key = `${wantsContent ? "content" : "grant"} ${requestKey(file)} ${version}`;
    const known = mayReuse ? grants.get(key) : undefined;
    if (known !== undefined) return ok(known);
    const answer = await flights.runUnlessAborted(key, signal, (until) =>
      askSupernode(file, question, until),
    );
    if (answer.ok && answer.value.caller.info.version === version) grants.set(key, answer.value);
    else grants.delete(key);
    return answer;
  };

  return {
    ask: (file, version, signal) => get(file, { version, mayReuse: false }, signal),
    fetch: (file, signal) =>
      get(file, { version: "", wantsContent: true, mayReuse: false }, signal),
    find: (file, version, signal) => get(file, { version, mayReuse: true }, signal),
  };
}
