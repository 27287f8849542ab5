// hot path
// Ends the requests of a region that has lost its quorum. A partitioned leader cannot learn the
// outcome of its proposals, so its clients would wait until the partition heals. They get an
// undetermined result instead. The commands keep waiting and keep their latches, as if the client
// had disconnected. The same holds for a former leader that waits for its disk or for PD.

import { AssertionError, type Clock } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { noPeer } from "@sampan/raft";
import type { RegionId } from "../../core/index.ts";
import { isFit } from "../../multiraft/fitness.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import type { Rejected } from "../commands.ts";
import { PendingList } from "../pending-list.ts";
import type { Replicas } from "./replicas.ts";

interface OpenRequest {
  readonly region: RegionId;
  /** Also removes the request from the list. */
  readonly resolve: (response: Rejected) => void;
  strandedChecks: number;
}

const intervalMs = 500;
/**
 * An election among connected peers ends sooner than this many checks, and the outcome is then
 * known.
 */
const strandedChecksMax = 3;

export class StrandedRequests {
  readonly #replicas: Replicas;
  readonly #open = new PendingList<OpenRequest>();

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
  }

  /** Checks for stranded requests until the signal is aborted. */
  async run(clock: Clock, signal: AbortSignal): Promise<void> {
    const run = (): undefined => {
      // A store that is only stopping still finishes its requests.
      const isUnfit = !isFit({ ...this.#replicas.health, isStopping: false });
      for (const open of this.#open.items()) {
        const status = this.#replicas.group(open.region)?.node.status;
        const isLeaderless = status?.leader === noPeer;
        const isStranded = isLeaderless || (isUnfit && status?.role !== "leader");
        open.strandedChecks = isStranded ? open.strandedChecks + 1 : 0;
        if (open.strandedChecks < strandedChecksMax) continue;
        const cause = isLeaderless
          ? "has lost the quorum of"
          : "has a slow disk or no link to PD, and no longer leads";
        const message = `the store ${cause} region ${open.region}: the outcome is unknown`;
        // `staleCommand` lets the client retry on the next leader.
        open.resolve({
          regionError: { message, undeterminedResult: { message }, staleCommand: {} },
        });
      }
    };
    await runPeriodically(clock, { intervalMs, delayMs: intervalMs, run }, signal);
  }

  /** Returns the response, unless the region loses its quorum first. See `Checks.mayCommit`. */
  watch<Response>(
    region: RegionId,
    pending: Promise<Response | Rejected>,
    mayCommit: boolean,
  ): Promise<Response | Rejected> {
    return new Promise((respond, reject) => {
      const resolve = (response: Response | Rejected) => {
        this.#open.remove(link);
        const unknown = (response as Partial<Rejected>).regionError?.undeterminedResult;
        if (mayCommit && unknown != null)
          reject(new CallRefused("unavailable", unknown.message ?? ""));
        else respond(response);
      };
      const link = this.#open.add({ region, resolve, strandedChecks: 0 });
      pending.then(resolve, (error: unknown) => {
        if (this.#open.remove(link)) reject(error);
        else if (error instanceof AssertionError) throw error;
      });
    });
  }
}
