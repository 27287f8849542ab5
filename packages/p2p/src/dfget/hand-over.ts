// Takes a file from the agent's cache instead of its socket: as a hard link, a clone or a copy. This
// process writes the output, with its own permissions. agent/files/hand-over.ts is the other end.

import { type BigIntStats, constants, fstatSync } from "node:fs";
import { type FileHandle, link, lstat, mkdir, open, rm, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { type Env, errorCode, IoError } from "@sampan/env";
import {
  type AgentEvent,
  type ByteCounts,
  type CachedFile,
  inodeOf,
} from "../files/agent-events.ts";
import type { AgentFileSource } from "../files/agent-file-source.ts";
import { inboxName } from "../files/agent-protocol.ts";
import { accepted } from "./failures.ts";
import type { PartialFile } from "./partial-file.ts";
import { planSegments } from "./ranges.ts";
import type { Transfer } from "./transfer.ts";

const stickyBit = 0o1000;
/** After this many changes of a hard-linked file's status, the agent streams the rest. */
const rechecksMax = 8;

export interface HandOverOptions {
  readonly agent: Pick<AgentFileSource, "handOver">;
  /** The staging directory. */
  readonly directory: string;
  readonly hardLink: boolean;
}

/**
 * Its methods throw IoError `uncached` if this process cannot use the agent's file, and `modified`
 * if the owner of a hard link has changed it meanwhile.
 */
export class HandOver {
  /** Where the agent got the bytes that it has reported so far. */
  counts: ByteCounts | null = null;
  readonly #transfer: Transfer<PartialFile>;
  readonly #options: HandOverOptions;
  readonly #inbox: { readonly path: string; readonly secret: string };
  #events: AsyncGenerator<AgentEvent> | null = null;
  #cached: CachedFile | null = null;
  #handle: FileHandle | null = null;
  /** The file's status time at each check that this process has asked for. */
  readonly #rechecks: CachedFile["changed"][] = [];

  constructor(env: Env, transfer: Transfer<PartialFile>, options: HandOverOptions) {
    this.#transfer = transfer;
    this.#options = options;
    const secret = env.random.uuid();
    this.#inbox = { path: resolve(options.directory, inboxName(secret)), secret };
  }

  /** Fills the partial file while the agent downloads. */
  async copy(signal: AbortSignal): Promise<void> {
    const { info, partial, received } = this.#transfer;
    const bytes = info.bytes ?? 0;
    const gaps = planSegments(partial.done, bytes, 1);
    if (gaps[0] === undefined) return;
    let cached = await this.#start(gaps[0][0], signal);
    const handle = await this.#open(cached);
    await rm(this.#inbox.path, { recursive: true, force: true });
    const isEmpty = partial.done.length === 0;
    // A clone takes neither time nor space, so it is worth waiting for the whole file.
    if (isEmpty && cached.end < bytes && (await partial.canClone(handle))) {
      cached = await this.#untilComplete(cached);
    }
    if (isEmpty && cached.end === bytes && (await partial.clone(handle, bytes))) {
      await this.#wasChecked(handle, cached, signal);
      partial.add([0, bytes]);
      return await received(bytes, signal);
    }
    const buffer = await partial.copyBuffer(bytes);
    for (let [start, end] of gaps) {
      while (start < end) {
        signal.throwIfAborted();
        while (cached.end <= start) cached = await this.#next();
        // After a resume at any offset, the second chunk is aligned again.
        const room = buffer.length - (start % buffer.length);
        const length = Math.min(room, end - start, cached.end - start);
        const { bytesRead } = await handle.read(buffer, 0, length, start);
        if (bytesRead === 0) throw modifiedError();
        if (!(await this.#wasChecked(handle, cached, signal))) continue;
        await partial.write(start, buffer.subarray(0, bytesRead));
        start += bytesRead;
        await received(bytesRead, signal);
      }
    }
  }

  /** Waits for the whole file, and returns a link to it in the staging directory, unless `output` is one. */
  async link(
    output: string,
    signal: AbortSignal,
  ): Promise<{ readonly path: string; readonly handle: FileHandle }> {
    let cached = await this.#start(0, signal);
    const otherMount = new IoError("uncached", "the agent's cache is on another mount");
    if (!cached.inode.startsWith(`${(await lstat(this.#inbox.path)).dev}:`)) throw otherMount;
    cached = await this.#untilComplete(cached);
    const handle = await this.#open(cached);
    await checkRemovable(handle, dirname(output));
    const isLink = async (path: string) =>
      (await lstat(path, { bigint: true }).then(inodeOf, () => null)) === cached.inode;
    const path = (await isLink(output)) ? output : join(this.#inbox.path, basename(cached.path));
    if (path !== output && dirname(cached.path) !== this.#inbox.path) {
      await link(cached.path, path).catch((error: unknown) => {
        throw errorCode(error) === "EXDEV" ? otherMount : error;
      });
    }
    if (!(await isLink(path))) throw modifiedError();
    checkSame(handle, cached);
    return { path, handle };
  }

  /** Returns the counts of the agent's whole download, or null if that has failed. */
  async finalCounts(): Promise<ByteCounts | null> {
    try {
      while (this.#cached?.end !== this.#transfer.info.bytes) await this.#next();
      return this.counts;
    } catch {
      return null;
    }
  }

  /** The agent holds the file until this call. */
  async close(): Promise<void> {
    await this.#handle?.close();
    await rm(this.#inbox.path, { recursive: true, force: true });
    await this.#events?.return(undefined);
  }

  async #untilComplete(first: CachedFile): Promise<CachedFile> {
    const { info, stored } = this.#transfer;
    for (let cached = first; ; cached = await this.#next()) {
      stored(cached.end);
      if (cached.end === info.bytes) return cached;
    }
  }

  async #start(start: number, signal: AbortSignal): Promise<CachedFile> {
    const { file, info } = this.#transfer;
    const { agent, hardLink } = this.#options;
    await mkdir(this.#inbox.path, { mode: 0o700 });
    const request = { start, hardLink, inbox: process.geteuid?.() === 0 ? null : this.#inbox };
    this.#events = accepted(await agent.handOver(file, info, request, signal));
    return await this.#next();
  }

  /**
   * Returns true if the agent's last check covers what was just read. Otherwise it has the agent check
   * again, since only the agent can tell a new link from a write. It repairs a file in a new inode.
   */
  async #wasChecked(handle: FileHandle, cached: CachedFile, signal: AbortSignal): Promise<boolean> {
    const { ctimeNs } = checkSame(handle, cached);
    const checked = this.#rechecks.at(-1) ?? cached.changed;
    if (checked === undefined || checked === String(ctimeNs)) return true;
    if (this.#rechecks.length === rechecksMax) {
      throw new IoError("uncached", "the links to the agent's file keep changing");
    }
    const { file, info } = this.#transfer;
    const request = { start: 0, hardLink: false, inbox: null };
    for await (const event of accepted(
      await this.#options.agent.handOver(file, info, request, signal),
    )) {
      if (event.cached === undefined) continue;
      checkSame(handle, event.cached);
      this.#rechecks.push(event.cached.changed);
      return false;
    }
    throw endedError();
  }

  async #open(cached: CachedFile): Promise<FileHandle> {
    // Any user can listen on the agent's port, and must not make this process copy a private file.
    if (/^\/.*\/(file|sha256|sha512)-[0-9a-f]+\.data$/s.test(cached.path)) {
      const flags = constants.O_NOFOLLOW | constants.O_NONBLOCK;
      this.#handle = await open(cached.path, flags).catch(() => null);
    }
    const found = await this.#handle?.stat({ bigint: true });
    if (this.#handle === null || !found?.isFile() || inodeOf(found) !== cached.inode) {
      throw new IoError("uncached", "this user cannot open the agent's cache from here");
    }
    return this.#handle;
  }

  async #next(): Promise<CachedFile> {
    for (;;) {
      const event = await this.#events?.next();
      if (event?.done !== false) throw endedError();
      const { cached, counts = null, stored } = event.value;
      if (stored !== undefined) this.#transfer.stored(stored);
      if (cached === undefined) continue;
      this.counts = counts;
      this.#cached = cached;
      return cached;
    }
  }
}

/** In a directory such as /tmp, a user cannot delete a link to another user's file. */
async function checkRemovable(handle: FileHandle, directory: string): Promise<void> {
  const { mode, uid } = await stat(directory);
  const owners = [0, uid, (await handle.stat()).uid];
  if ((mode & stickyBit) === 0 || owners.includes(process.geteuid?.() ?? 0)) return;
  throw new IoError("uncached", "this user could not delete the link from a sticky directory");
}

function checkSame(handle: FileHandle, { inode, modified }: CachedFile): BigIntStats {
  const found = fstatSync(handle.fd, { bigint: true });
  const isWritten = modified !== null && modified !== String(found.mtimeNs);
  if (isWritten || inodeOf(found) !== inode) throw modifiedError();
  return found;
}

function endedError(): IoError {
  return new IoError("interrupted", "the agent ended the download");
}

function modifiedError(): IoError {
  return new IoError("modified", "the agent's copy of the file has changed");
}
