// One attempt to repair a blob or manifest: tries the sources until one gives the right digest.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { withSnapshot } from "../../../base/index.ts";
import {
  listUsingRepositories,
  type RepairSource,
  replaceContent,
  type StoredRecord,
  type VerificationDeps,
  type WantedContent,
} from "../../../content/index.ts";

export interface RepairDeps extends VerificationDeps {
  readonly env: Env;
  readonly sources: readonly RepairSource[];
}

/** Near copies come first. Deriving is last, because it may replace an SBOM with a new one. */
const order: readonly RepairSource["name"][] = ["backup", "replication", "upstream", "derived"];
/** Each attempt takes another random choice of the repositories. */
const repositoriesMax = 16;
/** A source has this long, plus the time for the content at 100 kB/s. */
const sourceMs = 600_000;
const bytesPerMsMin = 100;
const sourceMsMax = 86_400_000;
const loggedFailuresMax = 8;

/** Returns the source that had the content, or null. */
export async function attemptRepair(
  deps: RepairDeps,
  record: StoredRecord,
  shutdown: AbortSignal,
): Promise<RepairSource["name"] | null> {
  const { env } = deps;
  const { kind, digest, content } = record;
  const users = await withSnapshot(deps.store, (reader) => listUsingRepositories(reader, record));
  const wanted: WantedContent = {
    kind,
    digest,
    bytes: kind === "blob" ? record.bytes : null,
    location: content.type === "location" ? content.location : null,
    repositories: shuffled(env, users).slice(0, repositoriesMax),
  };
  const limitMs = Math.min(sourceMs + Math.ceil(record.bytes / bytesPerMsMin), sourceMsMax);
  const failures: string[] = [];

  function noteFailure(origin: string, error: unknown): void {
    if (error instanceof AssertionError) throw error;
    if (failures.length < loggedFailuresMax) failures.push(`${origin}: ${errorMessage(error)}`);
  }

  async function repairFrom(source: RepairSource, signal: AbortSignal): Promise<boolean> {
    for await (const candidate of source.candidates(wanted, signal)) {
      signal.throwIfAborted();
      const { origin } = candidate;
      try {
        const chunks = await candidate.open();
        if (chunks !== null && (await replaceContent(deps, record, chunks))) {
          env.log.info("repaired damaged content", { kind, digest, from: origin });
          return true;
        }
        noteFailure(origin, chunks === null ? "not found" : "the content has another digest");
      } catch (error) {
        noteFailure(origin, error);
      }
    }
    return false;
  }

  for (const source of order.flatMap((name) => deps.sources.filter((it) => it.name === name))) {
    const stop = new AbortController();
    const abort = () => stop.abort();
    shutdown.throwIfAborted();
    shutdown.addEventListener("abort", abort);
    const timer = env.clock.timer(limitMs, abort);
    try {
      if (await unlessAborted(repairFrom(source, stop.signal), stop.signal)) return source.name;
    } catch (error) {
      noteFailure(source.name, error);
    } finally {
      timer.cancel();
      shutdown.removeEventListener("abort", abort);
      abort();
    }
  }
  const tried = failures.join("; ") || "no source is known";
  env.log.warn("cannot repair damaged content", { kind, digest, tried });
  return null;
}

export function shuffled<Item>({ random }: Env, items: readonly Item[]): Item[] {
  const ranked = items.map((item) => ({ item, rank: random.fraction() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
