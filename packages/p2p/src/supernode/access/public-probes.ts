// Asks the registries whether the repositories that nodes have recorded as public still are. The number of
// requests depends neither on the number of nodes nor on the number of repositories.

import { type Env, errorMessage } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { manifestMediaTypes } from "@sampan/oci/model";
import { type PublicRepository, recordsMax } from "../../source/public-content.ts";
import { isDenial, isOutage, isUnconfirmed } from "../../source/refusals.ts";
import { canonicalName, type Repository, upstreamHost } from "../../source/registry-location.ts";
import type { Refusal, Source } from "../../source/source.ts";
import { publicReportMs } from "../../wire/login-messages.ts";

/** In each round, a registry gets one routine probe, and a limited number for suspects. */
export const probeRoundMs = 10_000;
const probesPerRoundMax = 20;
/** The least time between the routine probes of a project, and the pause after a registry has failed. */
const restMs = 60_000;
/** Beyond this, further registries wait for a later round. */
const busyRegistriesMax = 64;
const accept = [...manifestMediaTypes, "*/*;q=0.5"].join(", ");

interface Watched extends Repository {
  readonly host: string;
  /** The host and the first part of the path. Its repositories usually close together. */
  readonly project: string;
  digest: string;
  /** Monotonic time of the last probe, or of the last anonymous request that succeeded. */
  askedAt: number;
  isSuspect: boolean;
}

export interface PublicProbesDeps {
  readonly source: Pick<Source, "manifest">;
  readonly onServed: (of: Repository) => void;
  readonly onDenied: (of: Repository, refusal: Refusal) => void;
}

export class PublicProbes {
  readonly #env: Env;
  readonly #deps: PublicProbesDeps;
  readonly #stopped: AbortSignal;
  readonly #watched: BoundedCache<string, Watched>;
  /** The monotonic time of each project's last probe. */
  readonly #turns = new BoundedCache<string, number>({ max: recordsMax });
  /** These three are keyed by host. */
  readonly #failed: BoundedCache<string, true>;
  readonly #busy = new Set<string>();
  readonly #probesInRound = new Map<string, number>();

  constructor(env: Env, deps: PublicProbesDeps, stopped: AbortSignal) {
    const { clock } = env;
    this.#env = env;
    this.#deps = deps;
    this.#stopped = stopped;
    this.#watched = new BoundedCache({ max: recordsMax, clock, ttlMs: 2 * publicReportMs });
    this.#failed = new BoundedCache({ max: recordsMax, clock, ttlMs: restMs });
  }

  /** Watches the repository until no node reports it any more. */
  watch({ agoMs, digest, registry, repository }: PublicRepository): void {
    const name = canonicalName({ registry, repository });
    const askedAt = this.#env.clock.monotonic() - agoMs;
    const watched = this.#watched.get(name) ?? {
      registry,
      repository,
      host: upstreamHost(registry, []),
      project: name.split("/", 2).join("/"),
      digest,
      askedAt,
      isSuspect: false,
    };
    if (askedAt > watched.askedAt) Object.assign(watched, { askedAt, digest });
    this.#watched.set(name, watched);
  }

  /** Probes the repository ahead of its turn, if it is watched. */
  suspect(of: Repository): void {
    const watched = this.#watched.peek(canonicalName(of));
    if (watched === undefined || watched.isSuspect) return;
    watched.isSuspect = true;
    void this.#probeAll(watched.host, [watched]);
  }

  forgetRegistry(host: string): void {
    for (const [name, watched] of this.#watched.entries()) {
      if (watched.host === host) this.#watched.delete(name);
    }
  }

  beginRound(): void {
    this.#probesInRound.clear();
    const hosts = new Map<string, Watched[]>();
    for (const [, watched] of this.#watched.entries()) {
      if (!hosts.has(watched.host)) hosts.set(watched.host, []);
      hosts.get(watched.host)?.push(watched);
    }
    for (const [host, all] of hosts) {
      const suspects = all.filter(({ isSuspect }) => isSuspect);
      void this.#probeAll(host, [...this.#chooseDue(all), ...suspects]);
    }
  }

  /** Returns at most one repository. Projects take turns, so that a large one does not delay the others. */
  #chooseDue(all: readonly Watched[]): Watched[] {
    const dueAt = this.#env.clock.monotonic() - restMs;
    const turnOf = ({ askedAt, project }: Watched) => this.#turns.peek(project) ?? askedAt;
    const due = all.filter(
      (each) => !each.isSuspect && Math.max(each.askedAt, turnOf(each)) <= dueAt,
    );
    if (due.length === 0) return [];
    return [due.reduce((a, b) => ((turnOf(a) - turnOf(b) || a.askedAt - b.askedAt) <= 0 ? a : b))];
  }

  /** Sends one probe at a time. Suspects that it does not reach are left for the next round. */
  async #probeAll(host: string, queue: Watched[]): Promise<void> {
    if (this.#busy.has(host) || this.#busy.size >= busyRegistriesMax) return;
    this.#busy.add(host);
    for (const watched of queue) {
      const count = this.#probesInRound.get(host) ?? 0;
      if (count >= probesPerRoundMax || this.#failed.has(host)) break;
      if (!this.#watched.has(canonicalName(watched))) continue;
      this.#probesInRound.set(host, count + 1);
      const denial = await this.#probe(watched);
      watched.isSuspect = false;
      if (denial === null) continue;
      this.#watched.delete(canonicalName(watched));
      this.#deps.onDenied(watched, denial);
      for (const [, other] of this.#watched.entries()) {
        if (other.project !== watched.project || other.isSuspect) continue;
        other.isSuspect = true;
        queue.push(other);
      }
    }
    this.#busy.delete(host);
  }

  /** Returns null unless the registry has denied access. A HEAD request spends no pull limit. */
  async #probe(watched: Watched): Promise<Refusal | null> {
    const { digest: reference, host, registry, repository } = watched;
    const request = { registry, repository, reference, accept, credential: "", head: true };
    watched.askedAt = this.#env.clock.monotonic();
    this.#turns.set(watched.project, watched.askedAt);
    try {
      const probe = { ...request, isPreheat: true, isProbe: true };
      const answer = await this.#deps.source.manifest(probe, this.#stopped);
      if (answer.ok) {
        this.#deps.onServed(watched);
        return null;
      }
      if (isDenial(answer.error)) return answer.error;
      if (!isOutage(answer.error) || isUnconfirmed(answer.error)) return null;
    } catch (error) {
      this.#env.log.debug("cannot check for anonymous access", {
        registry,
        error: errorMessage(error),
      });
    }
    this.#failed.set(host, true);
    return null;
  }
}
