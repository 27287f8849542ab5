// Loads preheated content into the agent's cache along the path of a pull. The job's credential
// authorizes only this load: every later client is still authorized with its own.

import { type Env, errorCode, IoError, ok, type Result } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { pieceCount, pieceRange } from "@sampan/oci/model";
import { ownPlatform } from "@sampan/oci/remote";
import { piecesOf, runsOf } from "../../core/runs.ts";
import { Waiter } from "../../files/waits.ts";
import { granted, type Loader, loadStallMs, requireSize } from "../../preheat/task.ts";
import type { Refusal } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Access } from "../access/access.ts";
import type { Permission } from "../access/permissions.ts";
import type { Deltas } from "../deltas/deltas.ts";
import type { Download } from "../downloads/download.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { FileAccess } from "../files/file-access.ts";
import type { Manifests } from "../mirror/manifests.ts";
import type { RangeRead } from "../ranges/range-reads.ts";
import type { RemoteStarts } from "../starts/remote-starts.ts";
import type { RuntimePulls } from "./runtime-pulls.ts";

export interface AgentLoaderDeps {
  readonly access: Access;
  readonly fileAccess: FileAccess;
  readonly deltas?: Pick<Deltas, "prepare"> | undefined;
  readonly manifests: Pick<Manifests, "find">;
  readonly downloads: Pick<Downloads, "open" | "want" | "close">;
  readonly remoteStarts: Pick<RemoteStarts, "find">;
  readonly runtimePulls: RuntimePulls;
}

interface Load {
  readonly permission: Permission;
  request(): BlobRequest;
  /** Asks for the content again, which shows whether the source has announced a wait. */
  check(): Promise<Result<unknown, Refusal>>;
}

interface PieceWait {
  readonly pieces: readonly number[];
  onStored?(piece: number): void;
  report?(bytesDone: number): void;
}

const attemptMs = 10_000;
const retryMs = 1_000;

export function createAgentLoader(env: Env, deps: AgentLoaderDeps): Loader {
  const { access, downloads, fileAccess, manifests } = deps;
  const waiter = new Waiter(env.clock);

  const authorize = async (request: () => BlobRequest, signal: AbortSignal): Promise<Load> => {
    const found = await waiter.ask(() => access.find(request(), signal), signal);
    const permission = granted(found, `blob ${request().digest}`);
    return { permission, request, check: () => access.renew(request(), signal) };
  };

  const open = async ({ permission, request }: Load, signal: AbortSignal, part?: RangeRead) => {
    const download = await downloads.open(request(), permission, part);
    if (signal.aborted) downloads.close(download);
    else signal.addEventListener("abort", () => downloads.close(download), { once: true });
    return download;
  };

  const waitFor = async (
    { check, download, request }: Load & { readonly download: Download },
    { onStored, pieces, report }: PieceWait,
    signal: AbortSignal,
  ): Promise<void> => {
    const buffer = { into: new Uint8Array(1), stallMs: attemptMs };
    let last = { missing: download.missingBytes, at: env.clock.monotonic() };
    for (let index = 0; index < pieces.length;) {
      signal.throwIfAborted();
      const piece = pieces[index] ?? 0;
      // Tickets are renewed with this credential, which may have been replaced.
      download.useRequest(request());
      try {
        // Reading one byte waits for the piece, and repairs it if the stored copy is corrupt.
        const { start } = pieceRange(download.bytes, piece);
        await download.read({ start, end: start + 1 }, buffer, signal);
        index++;
        onStored?.(piece);
      } catch (error) {
        // Unlike a container runtime, a preheat can wait for the origin to recover.
        const isLate = env.clock.monotonic() - last.at > loadStallMs;
        if (errorCode(error) !== "stalled" || isLate) throw error;
        await env.clock.sleep(retryMs, signal);
        // The time of an announced wait does not count as a stall.
        await waiter.ask(async () => {
          const answer = await check().catch(() => ok(null));
          if (!answer.ok) last.at += answer.error.retryAfterMs ?? 0;
          return answer;
        }, signal);
      }
      const missing = download.missingBytes;
      if (missing < last.missing) last = { missing, at: env.clock.monotonic() };
      report?.(Math.max(download.bytes - missing, 0));
    }
  };

  const load = async (
    given: Load,
    report: (bytesDone: number) => void,
    signal: AbortSignal,
  ): Promise<void> => {
    const { permission, request } = given;
    if (permission.content !== null || permission.bytes === 0) return;
    const download = await open(given, signal);
    const pieces = piecesOf({ first: 0, count: pieceCount(download.bytes) });
    await waitFor({ ...given, download }, { pieces, report }, signal);
    if (!(await unlessAborted(download.membership.complete, signal))) {
      throw new IoError("corrupt", `the content of ${request().digest} failed verification`);
    }
  };

  return {
    platform: ownPlatform(),
    manifest: (request, signal) => waiter.ask(() => manifests.find(request, signal), signal),
    pull: (image, credential, signal) => deps.runtimePulls.pull(image, credential, signal),
    async blob(request, report, signal) {
      const given = await authorize(request, signal);
      const permission = await deps.deltas?.prepare(request(), given.permission, signal);
      await load({ ...given, permission: permission ?? given.permission }, report, signal);
    },
    async findStart(request, signal) {
      const { ticket } = (await authorize(() => ({ ...request, isPart: true }), signal)).permission;
      if (ticket !== null) return await deps.remoteStarts.find({ ...request, ticket }, signal);
      throw new IoError("refused", `no supernode can supply parts of ${request.digest}`);
    },
    async pieces({ bytes, onStored, pieces, request }, signal) {
      const given = await authorize(() => ({ ...request(), isPart: true }), signal);
      requireSize(request(), bytes, given.permission.bytes);
      const download = await open(given, signal, { range: pieceRange(bytes, pieces[0] ?? 0) });
      await downloads.want(download, runsOf(pieces));
      await waitFor({ ...given, download }, { pieces, onStored }, signal);
      return (start, end) => download.membership.held.read(start, end);
    },
    async file(file, progress, signal) {
      const check = () => fileAccess.ask(file, "", signal);
      const { version } = granted(await waiter.ask(check, signal), "the file").caller.info;
      const found = await waiter.ask(() => fileAccess.find(file, version, signal), signal);
      const grant = granted(found, "the file");
      const { caller, ticket } = grant;
      if (ticket === null && caller.info.bytes > 0) {
        throw new IoError(
          "refused",
          "the file has changed or does not fit in the supernode's cache",
        );
      }
      progress.bytesTotal = caller.info.bytes;
      const permission = { bytes: caller.info.bytes, ticket, content: null };
      const report = (bytesDone: number): void => {
        progress.bytesDone = bytesDone;
      };
      await load({ permission, request: () => caller, check }, report, signal);
      report(caller.info.bytes);
    },
  };
}
