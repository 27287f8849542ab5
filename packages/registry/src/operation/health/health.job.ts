// Runs the checks of this registry, and combines their results with those that other registries stored.
//
// A local check has a record for each registry, which that registry renews and the others remove if it
// stops doing so. Any other check has one record. A registry writes that only from a new result, because
// a cached one could bring back a finding that another registry has seen clear.

import { type Env, errorMessage } from "@sampan/env";
import { Semaphore, unlessAborted } from "@sampan/env/async";
import {
  type CheckResult,
  checkFailed,
  compareFindings,
  createHealthMonitor,
  createHealthReporter,
  type Finding,
  findMute,
  type HealthCheck,
  type HealthMonitor,
  type Mute,
} from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { compareWithStored } from "./changes.core.ts";
import {
  type CheckRecord,
  everyInstance,
  listCheckRecords,
  saveCheckRecord,
} from "./findings.store.ts";
import { readMutes } from "./mutes.store.ts";

const renewMs = 60_000;
const silenceMs = 5 * renewMs;
/** After this, a report is made from memory. */
const storeTimeoutMs = 2_000;

export interface HealthDeps {
  readonly store: Store;
  readonly checks: readonly HealthCheck[];
  /** Returns true if a webhook would receive findings. */
  hasSubscribers(reader: Reader): Promise<boolean>;
}

export interface HealthOptions {
  readonly instance: string;
  /** Names this registry in its findings. Absent if no other can share the store. */
  readonly instanceName?: string | undefined;
}

export interface ReportedFinding extends Finding {
  readonly registry: string | undefined;
  readonly mute: Mute | null;
  /** When its check last ran. Undefined for a finding that only another registry can check. */
  readonly checkedMs: number | undefined;
}

export interface HealthReport {
  readonly findings: readonly ReportedFinding[];
  readonly mutes: readonly Mute[];
}

/** A stored record, and when this process first saw that version of it, on the monotonic clock. */
interface Seen {
  readonly record: CheckRecord;
  readonly seenMs: number;
}

const idOf = ({ instance, check }: CheckRecord): string => `${instance} ${check}`;

/** Returns the check whose run confirms or clears the finding. */
const checkBehind = ({ check, object }: Finding): string =>
  check === checkFailed.name ? object : check;

export class RegistryHealth {
  readonly checkNames: readonly string[];
  readonly titles: Readonly<Record<string, string>>;
  readonly #env: Env;
  readonly #deps: HealthDeps;
  readonly #options: HealthOptions;
  readonly #monitor: HealthMonitor;
  readonly #publish: (findings: readonly Finding[]) => void;
  readonly #storeAccess = new Semaphore(1);
  readonly #saved = new WeakSet<CheckResult>();
  #stored = new Map<string, Seen>();
  #mutes: readonly Mute[] = [];

  constructor(env: Env, deps: HealthDeps, options: HealthOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#monitor = createHealthMonitor(env.clock, deps.checks);
    this.#publish = createHealthReporter(env);
    const checks = [...deps.checks, checkFailed];
    this.checkNames = checks.map(({ name }) => name).sort();
    this.titles = Object.fromEntries(checks.map(({ name, title = name }) => [name, title]));
  }

  /**
   * Never rejects, and responds in time even if the store does not. `found` runs the checks that are due and
   * those with findings, because the reader may just have fixed a cause.
   */
  async report(which: "all" | "due" | "found"): Promise<HealthReport> {
    const { clock, log } = this.#env;
    if (which === "found") {
      const found = this.#combine(this.#monitor.results()).flatMap(({ findings }) => findings);
      for (const name of new Set(found.map(checkBehind))) this.#monitor.expire(name);
    }
    await this.#monitor.refresh(which === "all" ? "all" : "due");
    const timeout = new AbortController();
    const timer = clock.timer(storeTimeoutMs, () => timeout.abort(new Error("timed out")));
    try {
      const synchronised = this.#storeAccess.run(1, () => this.#synchronise(), timeout);
      await unlessAborted(synchronised, timeout.signal);
    } catch (error) {
      log.debug("cannot store the health findings", { error: errorMessage(error) });
    }
    timer.cancel();
    const mutes = this.#mutes;
    const findings = this.#combine(this.#monitor.results()).flatMap((record) =>
      record.findings.map((each) => ({
        ...each,
        registry: record.registry,
        mute: findMute(each, mutes, clock.now()),
        checkedMs: this.#checkedMs(record, each),
      })),
    );
    this.#publish(findings.filter(({ mute }) => mute === null));
    return { findings: findings.sort(compareFindings), mutes };
  }

  /** Uses the mutes that were last read, so it works without the store. */
  isMuted(finding: Finding): boolean {
    return findMute(finding, this.#mutes, this.#env.clock.now()) !== null;
  }

  #checkedMs({ instance }: CheckRecord, finding: Finding): number | undefined {
    if (instance !== everyInstance && instance !== this.#options.instance) return undefined;
    const ageMs = this.#monitor.ageMsOf(checkBehind(finding));
    return ageMs === undefined ? undefined : Math.round(this.#env.clock.now() - ageMs);
  }

  /** Returns the records as they should be. One without findings should be deleted. */
  #combine(results: readonly CheckResult[]): CheckRecord[] {
    const { instance, instanceName: registry } = this.#options;
    const { clock } = this.#env;
    const records = new Map<string, CheckRecord>();
    for (const [id, { record, seenMs }] of this.#stored) {
      const isKnown = this.checkNames.includes(record.check);
      // Only a registry that has the check, such as one of a later release, can clear its findings.
      if (record.instance === everyInstance && !isKnown) continue;
      const isOthers = record.instance !== instance && record.instance !== everyInstance;
      const isStale = isOthers ? clock.monotonic() - seenMs > silenceMs : !isKnown;
      records.set(id, isStale ? { ...record, findings: [] } : record);
    }
    for (const result of results) {
      if (!result.isLocal && this.#saved.has(result)) continue;
      const owner = result.isLocal ? { instance, registry } : { instance: everyInstance };
      const record = { ...owner, check: result.check, findings: [], writtenMs: clock.now() };
      const stored = records.get(idOf(record))?.findings ?? [];
      const { findings } = compareWithStored(result.findings, stored, () => false);
      records.set(idOf(record), { ...record, findings });
    }
    return [...records.values()];
  }

  async #synchronise(): Promise<void> {
    const { clock } = this.#env;
    const hasSubscribers = await this.#load();
    const mayAnnounce = (finding: Finding): boolean => hasSubscribers && !this.isMuted(finding);
    const results = this.#monitor.results();
    for (const each of this.#combine(results)) {
      if (!this.#needsWrite(each, mayAnnounce)) continue;
      const record = { ...each, writtenMs: clock.now() };
      if (!(await saveCheckRecord(this.#deps.store, record, mayAnnounce)).ok) return;
      this.#stored.set(idOf(record), { record, seenMs: clock.monotonic() });
    }
    for (const result of results) this.#saved.add(result);
  }

  /** Reads the records and the mutes. Returns true if a webhook would receive findings. */
  async #load(): Promise<boolean> {
    const { clock } = this.#env;
    const [records, mutes, hasSubscribers] = await withSnapshot(this.#deps.store, (reader) =>
      Promise.all([
        listCheckRecords(reader),
        readMutes(reader, clock.now()),
        this.#deps.hasSubscribers(reader),
      ]),
    );
    const stored = new Map<string, Seen>();
    for (const record of records) {
      const before = this.#stored.get(idOf(record));
      const isSame = before?.record.writtenMs === record.writtenMs;
      stored.set(idOf(record), { record, seenMs: isSame ? before.seenMs : clock.monotonic() });
    }
    this.#stored = stored;
    this.#mutes = mutes;
    return hasSubscribers;
  }

  #needsWrite(record: CheckRecord, mayAnnounce: (finding: Finding) => boolean): boolean {
    const seen = this.#stored.get(idOf(record));
    if (seen === undefined) return record.findings.length > 0;
    const isWatched = record.instance === this.#options.instance && record.registry !== undefined;
    if (isWatched && this.#env.clock.monotonic() - seen.seenMs >= renewMs) return true;
    const { findings } = compareWithStored(record.findings, seen.record.findings, mayAnnounce);
    return JSON.stringify(findings) !== JSON.stringify(seen.record.findings);
  }
}
