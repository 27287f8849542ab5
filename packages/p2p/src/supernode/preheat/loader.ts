// Loads preheated content into the supernode's cache: it opens the swarm as a client's request
// would, and waits until the back-to-source fetch has stored it.

import { type Env, IoError } from "@sampan/env";
import { type Digest, pieceBytes } from "@sampan/oci/model";
import { runsOf } from "../../core/runs.ts";
import { Waiter } from "../../files/waits.ts";
import type { HeldBlob, PieceStore } from "../../pieces/piece-store.ts";
import { granted, type Loader, loadStallMs, requireSize } from "../../preheat/task.ts";
import type { Source } from "../../source/source.ts";
import { inlineBytesMax } from "../../wire/messages.ts";
import type { FileRequests } from "../files/file-requests.ts";
import type { StartRecords } from "../requests/start-records.ts";
import type { Swarms } from "../swarms/swarms.ts";

export interface SupernodeLoaderDeps {
  readonly source: Source;
  readonly files: Pick<FileRequests, "authorize">;
  readonly pieces: Pick<PieceStore, "find">;
  readonly swarms: Pick<Swarms, "admit" | "get">;
  readonly starts: Pick<StartRecords, "find">;
}

interface Load {
  /** Opens the swarm or keeps it open, and returns its digest. It may sleep through a wait. */
  admit(): Promise<Digest>;
  isDelayed?(): boolean;
  /** By default, a load ends when the whole blob is verified. */
  isDone?(held: HeldBlob): boolean;
}

const pollMs = 100;
/** A swarm closes unless a client is admitted about once a minute. */
const admitEveryMs = 10_000;

export function createSupernodeLoader(env: Env, deps: SupernodeLoaderDeps): Loader {
  const { files, pieces, source, swarms } = deps;
  const waiter = new Waiter(env.clock);

  const load = async (
    { admit, isDelayed, isDone = (held) => held.proved }: Load,
    report: (bytesDone: number) => void,
    signal: AbortSignal,
  ): Promise<HeldBlob> => {
    const digest = await admit();
    const held = await pieces.find(digest);
    if (held === null) throw new IoError("gone", `${digest} was removed from the cache`);
    if (signal.aborted) held.release();
    else signal.addEventListener("abort", () => held.release(), { once: true });
    let admittedAt = env.clock.monotonic();
    let last = { count: held.have.count, at: admittedAt };
    while (!isDone(held)) {
      await env.clock.sleep(pollMs, signal);
      const now = env.clock.monotonic();
      if (held.have.count > last.count || isDelayed?.()) last = { count: held.have.count, at: now };
      report(Math.min(last.count * pieceBytes(held.bytes), held.bytes));
      if (now - last.at > loadStallMs) {
        const stalled = `the origin sent no data for ${loadStallMs / 1000} s`;
        throw new IoError("stalled", `${stalled}; see the supernode's log`);
      }
      if (now - admittedAt < admitEveryMs) continue;
      admittedAt = now;
      if ((await admit()) !== digest)
        throw new IoError("changed", "the file changed at its origin");
      last.at += env.clock.monotonic() - now;
    }
    return held;
  };

  return {
    platform: null,
    manifest: (request, signal) => waiter.ask(() => source.manifest(request, signal), signal),
    async blob(request, report, signal) {
      const { digest } = request();
      const subject = `blob ${digest}`;
      const { bytes } = granted(
        await waiter.ask(() => source.find(request(), signal), signal),
        subject,
      );
      // A supernode relays small blobs from memory and does not store them.
      if (bytes <= inlineBytesMax) return;
      const admit = async (): Promise<Digest> => {
        granted(await swarms.admit(request(), bytes), subject);
        return digest;
      };
      await load(
        { admit, isDelayed: () => source.isDelayed?.(request()) === true },
        report,
        signal,
      );
    },
    findStart: async (request) => deps.starts.find(request),
    async pieces({ bytes, onStored, pieces: wanted, request }, signal) {
      const { digest } = request();
      const subject = `blob ${digest}`;
      const part = granted(await waiter.ask(() => source.find(request(), signal), signal), subject);
      requireSize(request(), bytes, part.bytes);
      const missing = new Set(wanted);
      const admit = async (): Promise<Digest> => {
        granted(await swarms.admit(request(), bytes, { part }), subject);
        for (const run of runsOf(missing)) swarms.get(digest)?.prioritize(run);
        return digest;
      };
      const isDone = ({ have }: HeldBlob): boolean => {
        for (const piece of missing) if (have.has(piece) && missing.delete(piece)) onStored(piece);
        return missing.size === 0;
      };
      const isDelayed = (): boolean => source.isDelayed?.(request()) === true;
      const held = await load({ admit, isDelayed, isDone }, () => undefined, signal);
      return (start, end) => held.read(start, end);
    },
    async file(file, progress, signal) {
      const authorize = async () =>
        granted(await waiter.ask(() => files.authorize(file), signal), "the file");
      const { bytes } = (await authorize()).info;
      if (bytes === 0) return;
      progress.bytesTotal = bytes;
      const admit = async (): Promise<Digest> => {
        const caller = await authorize();
        granted(await swarms.admit(caller, caller.info.bytes), "the file");
        return caller.digest;
      };
      const report = (bytesDone: number): void => {
        progress.bytesDone = bytesDone;
      };
      await load({ admit }, report, signal);
      report(bytes);
    },
  };
}
