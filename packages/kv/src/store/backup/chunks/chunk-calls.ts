// The calls of `sampan kv backup` and `sampan kv restore`, and their limits for the whole store.

import { IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Tikv } from "../../../proto/tikvpb.ts";
import type { Call, Handlers } from "../../../rpc/handlers.ts";
import type { Rejected } from "../../commands.ts";
import { type ExportDeps, exportChunk } from "./export-chunk.ts";
import { type IngestDeps, ingestChunk } from "./ingest-chunk.ts";

export type ChunkCallDeps = ExportDeps & IngestDeps;

/** Compression shares Node's four threads with file IO. */
const exportsMax = 2;
/** An ingest spends most of its time waiting for the other replicas. */
const ingestsMax = 3;
/** Further requests are told that the store is busy. A waiting ingest holds its compressed chunk. */
const waitingMax = 16;

export function createChunkCalls(deps: ChunkCallDeps): Handlers<typeof Tikv.methods> {
  const error = () => new IoError("busy", "too many chunks of backups are waiting");
  const exports = new Semaphore(exportsMax, { queue: { max: waitingMax, error } });
  const ingests = new Semaphore(ingestsMax, { queue: { max: waitingMax, error } });
  return {
    SampanExportChunk: (request, call) =>
      inTurn(
        exports,
        call,
        () => exportChunk(deps, request),
        (abort) => ({ errors: [{ abort }] }),
      ),
    SampanIngestChunk: (request, call) =>
      inTurn(
        ingests,
        call,
        () => ingestChunk(deps, request),
        (error) => ({ error }),
      ),
  };
}

async function inTurn<Reply>(
  turns: Semaphore,
  { signal }: Call,
  run: () => Promise<Reply>,
  refuse: (reason: string) => NoInfer<Reply>,
): Promise<Reply | Rejected> {
  try {
    return await turns.run(1, run, { signal });
  } catch (error) {
    if (signal.aborted) return refuse("the call was cancelled");
    if (!(error instanceof IoError)) throw error;
    const { code, message } = error;
    if (!["busy", "closed", "unavailable"].includes(code)) return refuse(message);
    return { regionError: { message, serverIsBusy: { reason: message } } };
  }
}
