// Runs the comparisons of clocks, and holds back the work that depends on them.

import type { Env } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { LoopRunner, type LoopSpec, loop } from "../../base/index.ts";
import { clockSkew, type OtherClock } from "./clocks.health.ts";
import { isRunning, shownBy } from "./peers.ts";
import { type ReferenceClock, ReferenceWatch } from "./reference.ts";
import { SharedHistory } from "./shared-history.ts";

/** The read shares its request with those of the other loops. */
const readEveryMs = 1_000;
/** The time that other registries get to read that this clock went back. */
const noticeMs = 2 * readEveryMs;
const referenceEveryMs = 30_000;

interface Work {
  /** A worker shares the clock of its main process, so it writes no readings. */
  readonly isWorker: boolean;
  run(signal: AbortSignal): Promise<void>;
}

export interface ClockWatch {
  readonly healthChecks: readonly HealthCheck[];
  /** After the clock went back, a transaction waits until the other registries know. */
  readonly transact: Store["transact"];
  /** Loads the history. It writes nothing. */
  resume(from: Store): Promise<void>;
  /** Starts the work once the history is loaded, and runs beside it until the signal is aborted. */
  runWith(work: Work, signal: AbortSignal, runner?: LoopRunner): Promise<void>;
}

export function watchClocks(
  env: Env,
  { store, references }: { readonly store: Store; readonly references: readonly ReferenceClock[] },
  {
    instance,
    instanceName = instance,
  }: { readonly instance: string; readonly instanceName?: string | undefined },
): ClockWatch {
  const { clock } = env;
  const shared = new SharedHistory(clock, { instance, name: instanceName });
  const watches = references.map((reference) => new ReferenceWatch(clock, reference));
  const flights = new SingleFlight<"resume" | "exchange", void>();
  let isWriting = false;
  let noticedMs = Number.NEGATIVE_INFINITY;

  const resume = (from: Store): Promise<void> => flights.run("resume", () => shared.resume(from));
  const mustAnnounce = (): boolean => isWriting && shared.hasUnannouncedStepBack();

  function exchange(): Promise<void> {
    return flights.run("exchange", async () => {
      await shared.read(store);
      const isStepBack = mustAnnounce();
      if (isWriting) await shared.saveIfDue(store);
      if (isStepBack) noticedMs = clock.monotonic() + noticeMs;
    });
  }

  async function awaitNotice(): Promise<void> {
    if (mustAnnounce()) await exchange();
    // The first call may have joined an exchange that began before the step.
    if (mustAnnounce()) await exchange();
    await clock.sleep(Math.max(0, Math.ceil(noticedMs - clock.monotonic())));
  }

  function others(): OtherClock[] {
    return [
      ...shared.peers.filter(isRunning).map((peer) => ({
        name: peer.name,
        aheadMs: shownBy(peer) - clock.now(),
        isRegistry: true,
      })),
      ...watches.map(({ reference, aheadMs }) => ({
        name: reference.name,
        aheadMs,
        isRegistry: false,
      })),
    ];
  }

  return {
    healthChecks: bindChecks({ others }, [clockSkew]),
    resume,
    transact(body) {
      if (!mustAnnounce() && clock.monotonic() >= noticedMs) return store.transact(body);
      return awaitNotice().then(() => store.transact(body));
    },
    async runWith(work, signal, runner = new LoopRunner(env)) {
      isWriting = !work.isWorker;
      const repeat = (name: string, everyMs: number, run: LoopSpec["run"]) =>
        runner.run([loop({ name, effects: "none", everyMs, isQuiet: true, run })], signal);
      if (!shared.isResumed) {
        await repeat("loading of the clock history", readEveryMs, async () => {
          await resume(store);
          return shared.isResumed ? { waitMs: Number.POSITIVE_INFINITY } : {};
        });
        if (!shared.isResumed) return;
      }
      await Promise.all([
        work.run(signal),
        repeat("clock comparison", readEveryMs, exchange),
        ...watches.map((watch) =>
          repeat(`clock comparison with ${watch.reference.name}`, referenceEveryMs, () =>
            watch.compare(),
          ),
        ),
      ]);
    },
  };
}
