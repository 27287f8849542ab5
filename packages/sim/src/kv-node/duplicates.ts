// Decides which of a store's requests the simulated network delivers late, and when. A late request is a
// duplicate, or an original that its client has given up on and may have sent again since.

import type { Clock, Random } from "@sampan/env";
import type { CallOptions } from "@sampan/kv/client";
import type { tikvpb } from "@sampan/kv/proto";

export interface EchoConditions {
  /** One call in this many gets no response; 0 means none. */
  readonly callsPerLoss: number;
  /** One call in this many is delivered again later, as is every second lost one; 0 means none. */
  readonly callsPerEcho: number;
  readonly echoMsMax: number;
}

export interface ObservedCallOptions extends CallOptions {
  /** Called when a late copy of the request arrives. */
  readonly onDuplicate?: (response: Promise<unknown>) => void;
}

/** A late raw write is a second write, so it is sent only if the caller can tell its checker. */
const rawWrite = /raw\w*(put|delete|swap)/i;

export function mayDuplicate(path: string, { onDuplicate }: ObservedCallOptions): boolean {
  return path.startsWith("/tikvpb.Tikv/") && (onDuplicate !== undefined || !rawWrite.test(path));
}

export function drawIsEchoed(
  random: Random,
  { callsPerEcho }: EchoConditions,
  isLost: boolean,
): boolean {
  return callsPerEcho > 0 && random.int(isLost ? 2 : callsPerEcho) === 0;
}

/** Short delays race with the transaction's own requests, and long ones with restarts and GC. */
export function drawEchoMs(random: Random, { echoMsMax }: EchoConditions): number {
  return random.fraction() ** 4 * echoMsMax;
}

type Frame = tikvpb.BatchCommandsRequest;
type Command = Frame["requests"][number];

export interface StreamDuplicatesParts {
  readonly clock: Clock;
  readonly random: Random;
  conditions(): EchoConditions;
  /** Sends the frame in a stream of its own. */
  deliver(frame: Frame): void;
}

/** The late requests of one BatchCommands stream. */
export class StreamDuplicates {
  readonly #parts: StreamDuplicatesParts;
  /** The commands that are to be duplicated, by request ID. */
  readonly #chosen = new Map<bigint, Command>();

  constructor(parts: StreamDuplicatesParts) {
    this.#parts = parts;
  }

  /** Returns false if the frame is delayed. The caller must then break the stream. */
  passes({ requestIds, requests }: Frame): boolean {
    const { random } = this.#parts;
    const conditions = this.#parts.conditions();
    const { callsPerEcho, callsPerLoss } = conditions;
    const isDelayed = callsPerEcho > 0 && callsPerLoss > 0 && random.int(callsPerLoss) === 0;
    for (const [index, command] of requests.entries()) {
      if (command === null || rawWrite.test(command.type)) continue;
      if (isDelayed) this.#deliverLater(command);
      else if (drawIsEchoed(random, conditions, false)) {
        this.#chosen.set(requestIds[index] ?? 0n, command);
      }
    }
    return !isDelayed;
  }

  /**
   * A client that has received the rejection of its only prewrite rightly reports a failure, because TCP
   * repeats nothing. Such a prewrite is therefore late only if its frame was delayed.
   */
  noteResponses({ requestIds, responses }: tikvpb.BatchCommandsResponse): void {
    for (const [index, response] of responses.entries()) {
      const id = requestIds[index] ?? 0n;
      const command = this.#chosen.get(id);
      this.#chosen.delete(id);
      const isRejected =
        response?.type === "prewrite" &&
        (response.value.regionError !== null || response.value.errors.length > 0);
      if (command !== undefined && !isRejected) this.#deliverLater(command);
    }
  }

  #deliverLater(command: Command): void {
    const { clock, conditions, deliver, random } = this.#parts;
    const frame = { requests: [command], requestIds: [1n] };
    clock.timer(drawEchoMs(random, conditions()), () => deliver(frame));
  }
}
