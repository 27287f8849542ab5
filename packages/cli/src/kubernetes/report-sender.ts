// Keeps a registry's inventory equal to what a `PodWatch` sees. It sends the nodes that have changed, and
// those that differ when it compares states with the registry. A round sends all nodes, which confirms them.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import {
  changesOf,
  confirmEveryMs,
  type NodeImages,
  type NodeReport,
  nodeReportsMax,
  runningImagesMax,
} from "@sampan/oci/model";
import type { ReplyOf } from "@sampan/registry/api";
import type { PodWatch } from "./pod-watch.ts";

/** The changes of this period share a request. */
const tickMs = 1_000;
/** A restored registry must be corrected in the minute for which it deletes nothing. */
const compareEveryMs = 20_000;
/** A round starts early enough to end within `confirmEveryMs`. */
const roundEveryMs = confirmEveryMs - 30_000;
/** Half of the registry's limit for a request. */
const requestBytesMax = 512 * 1024;
const retry = { firstMs: 1_000, maxMs: compareEveryMs, jitter: 0.5 };

/** The registry's side. The methods throw on a failure. */
export interface Inventory {
  /** Returns the state of each node that this login has reported. */
  states(): Promise<ReadonlyMap<string, string>>;
  report(reports: readonly NodeReport[]): Promise<ReplyOf<"POST /running/reports">>;
}

export interface SenderDeps {
  readonly pods: PodWatch;
  readonly inventory: Inventory;
  /** Called when the registry's inventory becomes current, and when it no longer is. */
  onCurrent(isCurrent: boolean): Promise<void>;
}

export class ReportSender {
  readonly #env: Env;
  readonly #deps: SenderDeps;
  /** It starts each node's ID, so that clusters which share a robot do not remove each other's nodes. */
  readonly #prefix: string;
  /** What the registry has of each node. */
  readonly #sent = new Map<string, NodeImages>();
  #compareDueMs = 0;
  #roundDueMs = 0;

  constructor(env: Env, deps: SenderDeps, clusterId: string) {
    this.#env = env;
    this.#deps = deps;
    this.#prefix = `${clusterId}/`;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, random } = this.#env;
    let [failures, wasCurrent, pauseMs] = [0, false, tickMs];
    while (await sleepUnlessAborted(clock, pauseMs, signal)) {
      let isCurrent = false;
      try {
        isCurrent = await this.#step();
        [failures, pauseMs] = [0, tickMs];
      } catch (error) {
        log.warn("cannot report to the registry; retrying", { reason: errorMessage(error) });
        pauseMs = backoffMs(retry, failures++, random.fraction());
      }
      // The next round finds out which reports have arrived.
      if (!isCurrent) this.#roundDueMs = 0;
      if (isCurrent !== wasCurrent) await this.#deps.onCurrent(isCurrent);
      wasCurrent = isCurrent;
    }
  }

  /** Returns false if it has sent nothing because the pods are not known. */
  async #step(): Promise<boolean> {
    const { pods, inventory } = this.#deps;
    if (!pods.isCurrent) return false;
    const startMs = this.#env.clock.monotonic();
    const isRound = startMs >= this.#roundDueMs;
    const stored = isRound || startMs >= this.#compareDueMs ? await inventory.states() : null;
    // Nothing is awaited between this check and the last read of the pods.
    if (!pods.isCurrent) return false;
    if (stored !== null) this.#compareDueMs = startMs + compareEveryMs;
    if (isRound) this.#roundDueMs = startMs + roundEveryMs;
    const names = new Set([
      ...pods.takeChanged(),
      ...(stored === null ? [] : this.#forgetDiffering(stored)),
      ...(isRound ? pods.nodes() : []),
    ]);
    const reports = [...names].flatMap((name) => this.#reportOn(name, stored) ?? []);
    // An image that has moved must not run nowhere in between, so the reports that stop images go last.
    const ordered = reports.toSorted((a, b) => Number(stopsImages(a)) - Number(stopsImages(b)));
    for (const request of requestsOf(ordered)) await this.#send(request);
    return true;
  }

  /** Returns the nodes of this cluster for which the registry does not have what was sent. */
  #forgetDiffering(stored: ReadonlyMap<string, string>): string[] {
    const own = [...stored.keys()].filter((node) => node.startsWith(this.#prefix));
    const names = [...this.#sent.keys(), ...own.map((node) => node.slice(this.#prefix.length))];
    const differing = names.filter(
      (name) => stored.get(this.#prefix + name) !== this.#sent.get(name)?.state,
    );
    for (const name of differing) this.#sent.delete(name);
    return differing;
  }

  /** Without `stored`, an unchanged node needs no report. */
  #reportOn(name: string, stored: ReadonlyMap<string, string> | null): NodeReport | null {
    const node = this.#prefix + name;
    const now = this.#deps.pods.imagesOn(name);
    if (now === null) {
      this.#sent.delete(name);
      return { node, name, since: null, state: null, images: [] };
    }
    const known = stored?.get(node) === now.state ? now : (this.#sent.get(name) ?? null);
    if (stored === null && known?.state === now.state) return null;
    if (now.images.size > runningImagesMax) {
      this.#env.log.error(`cannot report a node with over ${runningImagesMax} images`, { name });
      return null;
    }
    this.#sent.set(name, now);
    return { node, name, ...changesOf(known, now) };
  }

  async #send(reports: readonly NodeReport[]): Promise<void> {
    const result = await this.#deps.inventory.report(reports);
    if (result.resend.length > 0) this.#compareDueMs = 0;
    const refused = [...result.too_many_nodes, ...result.too_many_images];
    for (const node of refused) this.#sent.delete(node.slice(this.#prefix.length));
    if (refused.length === 0) return;
    this.#env.log.error("the registry has refused nodes that exceed its limits", {
      tooManyNodes: result.too_many_nodes.length,
      tooManyImages: result.too_many_images.length,
    });
  }
}

function stopsImages({ state, images }: NodeReport): boolean {
  return state === null || images.some(({ count }) => count === 0);
}

/** Splits the reports into requests. A node that would fill one alone is reported without names. */
function* requestsOf(reports: readonly NodeReport[]): Generator<NodeReport[]> {
  const bytesOf = (report: NodeReport): number => Buffer.byteLength(JSON.stringify(report));
  let request: NodeReport[] = [];
  let bytes = 0;
  for (const whole of reports) {
    const report = bytesOf(whole) <= requestBytesMax ? whole : withoutNames(whole);
    const added = bytesOf(report);
    if (bytes + added > requestBytesMax || request.length === nodeReportsMax) {
      yield request;
      [request, bytes] = [[], 0];
    }
    request.push(report);
    bytes += added;
  }
  if (request.length > 0) yield request;
}

function withoutNames(report: NodeReport): NodeReport {
  const images = report.images.map((image) => ({ ...image, name: "", containers: [] }));
  return { ...report, images };
}
