// Fails requests at once while the service hangs. A request that waits long starts probes, and any
// answer ends the doubt. Requests that have been sent are left alone, so a slow service completes them.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { HangDetector, type Probe } from "@sampan/kv/txn/hang-detector";
import { readFailure } from "@sampan/oci/objects";

/** Sends one request that bypasses the watch, and is not retried. */
type SendProbe = (signal?: AbortSignal) => Promise<unknown>;

export class HangWatch {
  readonly #clock: Clock;
  readonly #service: string;
  readonly #suspectMs: number;
  readonly #detector: HangDetector;
  #hasPatientProbe = false;
  #isClosed = false;

  constructor(clock: Clock, sendProbe: SendProbe, suspectMs: number, service = "S3") {
    this.#service = service;
    this.#clock = clock;
    this.#suspectMs = suspectMs;
    const probe: Probe = async (signal) => {
      if (this.#hasPatientProbe) return await isAnswered(sendProbe(signal));
      // The detector gives up its probes early. One waits on, or a very slow service would count as hung.
      this.#hasPatientProbe = true;
      const answered = await isAnswered(sendProbe());
      this.#hasPatientProbe = false;
      if (answered) this.#detector.clear();
      return answered;
    };
    this.#detector = new HangDetector(clock, probe);
  }

  /** Runs one attempt of a request, or throws `unavailable` if the service hangs. */
  async run<T>(attempt: () => Promise<T>): Promise<T> {
    if (await this.#detector.isHung())
      throw new IoError("unavailable", `${this.#service} does not respond`);
    const timer = this.#clock.timer(this.#suspectMs, () => this.#suspect());
    const result = attempt();
    if (await isAnswered(result)) this.#detector.clear();
    else this.#suspect();
    timer.cancel();
    return await result;
  }

  close(): void {
    this.#isClosed = true;
    this.#detector.clear();
  }

  #suspect(): void {
    if (!this.#isClosed) this.#detector.suspect();
  }
}

const silenceNames = ["TimeoutError", "ETIMEDOUT", "AbortError"];
/** The SDK names these `TimeoutError` too. */
const resetCodes = ["ECONNRESET", "EPIPE"];

/** A refusal counts too, also of the connection, because nobody waits long for it. */
function isAnswered(request: Promise<unknown>): Promise<boolean> {
  return request.then(
    () => true,
    (error: unknown) => {
      const cause = error instanceof IoError ? error.cause : error;
      const { name, status } = readFailure(cause);
      return (
        status !== null ||
        !silenceNames.includes(name) ||
        resetCodes.includes(errorCode(cause) ?? "")
      );
    },
  );
}
