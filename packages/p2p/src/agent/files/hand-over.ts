// Lets a local program read a file in the cache itself, so that its bytes do not pass through the
// agent. The agent never sees the path of the program's output. dfget/hand-over.ts is the other end.

import { once } from "node:events";
import { constants, fchmodSync, fstatSync } from "node:fs";
import { link, open, readdir, readlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { type Clock, errorCode, IoError } from "@sampan/env";
import { sleepUnlessAborted, unlessAborted } from "@sampan/env/async";
import { pieceIndexAt } from "@sampan/oci/model";
import { type AgentEvent, inodeOf } from "../../files/agent-events.ts";
import { type HandOverRequest, inboxName } from "../../files/agent-protocol.ts";
import type { HeldFile } from "./file-part.ts";

/** The pause between events, so that each covers many pieces. */
const progressMs = 200;
/** The limit on consecutive checks that find a corrupt piece. */
const repairsMax = 3;

/** Reports the file's progress from `start` until it is complete, then waits for the client to close. */
export async function* handOver(
  clock: Clock,
  source: HeldFile,
  { start, hardLink, inbox }: HandOverRequest,
  signal: AbortSignal,
): AsyncGenerator<AgentEvent> {
  const { complete, held } = source;
  const completed = new AbortController();
  void complete.then(() => completed.abort());
  let linked: null | string | undefined;
  const first = pieceIndexAt(held.bytes, start);
  for (let repairs = 0; start < held.bytes;) {
    const end = await source.ready(start, signal);
    if (!source.isReadable()) {
      yield { stored: end };
      if (end < held.bytes) {
        await source.ready(end, signal);
        await sleepUnlessAborted(clock, progressMs, completed.signal);
        continue;
      }
      // `complete` settles only once, and a piece may have been repaired since.
      const isVerified = (await unlessAborted(complete, signal)) && (await held.prove());
      if (!isVerified || !source.isReadable()) {
        throw new IoError("uncached", `the agent cannot verify its copy of ${held.digest}`);
      }
    }
    const run = { first, count: pieceIndexAt(held.bytes, end - 1) - first + 1 };
    const isLinkable = hardLink && end === held.bytes;
    const check = () => (isLinkable ? held.expose() : held.check(run));
    try {
      await check();
      repairs = 0;
    } catch (error) {
      if (errorCode(error) !== "corrupt" || ++repairs > repairsMax) throw error;
      source.repair();
      continue;
    }
    const { file, have } = held;
    if (file === null) throw new IoError("uncached", "the agent's cache is not on a disk");
    const found = fstatSync(file.fd, { bigint: true });
    const modified = have.isFull ? String(found.mtimeNs) : null;
    const changed = file.isExposed ? String(found.ctimeNs) : undefined;
    // This covers a change through a hard link just before the time was read.
    await check();
    if (hardLink ? isLinkable : linked === undefined)
      linked = await linkInto(inbox, file).catch(() => null);
    const path = linked ?? file.path;
    yield {
      cached: { path, inode: inodeOf(found), end, modified, changed },
      counts: source.counts(),
    };
    start = end;
    if (!have.isFull) await sleepUnlessAborted(clock, progressMs, completed.signal);
  }
  if (!signal.aborted) await once(signal, "abort");
}

/**
 * Only root and the agent's user can open the cache, so an agent that runs as root gives other users
 * a link that they cannot write to. It goes only into an empty, private directory that is named
 * after the caller's secret, which proves that the caller created it. The checks and the link use
 * one descriptor, so replacing the path in between has no effect.
 */
export async function linkInto(
  inbox: HandOverRequest["inbox"],
  file: { readonly fd: number; readonly path: string },
): Promise<string | null> {
  if (inbox === null || process.geteuid?.() !== 0) return null;
  const directory = await open(inbox.path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    const opened = `/proc/self/fd/${directory.fd}`;
    const { mode, uid } = await directory.stat();
    const isCallers = uid !== 0 && basename(await readlink(opened)) === inboxName(inbox.secret);
    if (!isCallers || (mode & 0o777) !== 0o700 || (await readdir(opened)).length > 0) return null;
    await link(file.path, join(opened, basename(file.path)));
    if ((fstatSync(file.fd).mode & 0o004) === 0) fchmodSync(file.fd, 0o644);
    return join(inbox.path, basename(file.path));
  } finally {
    await directory.close();
  }
}
