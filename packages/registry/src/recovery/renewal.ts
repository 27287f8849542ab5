// Replaces the registry's instance in this process when the store's epoch changes (meta/epoch.ts). Caches,
// cursors and leases may describe commits that are lost, and a new instance has none of them.
//
// The old instance finishes its requests, as another registry on the same store would. Its loops end
// before those of the new instance start, because both have the same name in leases.

import { setMaxListeners } from "node:events";
import { type Env, errorMessage, IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Epochs, epochsOf, type HttpHandler } from "../base/index.ts";

export interface Renewable extends HttpHandler {
  /** Resolves when the registry can handle requests. */
  ready(): Promise<void>;
  /** Runs the background tasks until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
  /** Replaces `ready` and `run` in a process that serves only pulls, beside one that runs the rest. */
  runForPulls(signal: AbortSignal): Promise<void>;
  /** Ends streaming responses. Call it before waiting for the last requests to finish. */
  endStreams(): void;
  /** Stops writing the local files that the next instance takes over. */
  releaseFiles(): void;
  /** Call it after the last request has finished. */
  close(): Promise<void>;
}

/** A caller may keep any member, because each leads to that of the current instance. */
export type Renewing<I extends Renewable> = Omit<I, "releaseFiles"> & {
  /** Returns a value that changes when the store may have lost commits. */
  epoch(): string | null;
  /** Checks a restarted or replaced database for lost commits. Until then, the store refuses it. */
  acceptServer?(): Promise<void>;
};

interface Generation<I> {
  readonly instance: I;
  readonly retirement: AbortController;
  /** Requests and runs in progress. A retired instance closes after the last. */
  uses: number;
  /** Set while requests have to wait for the instance. */
  starting: Promise<void> | null;
  closed?: Promise<void>;
}

/** `create` gets a copy of the plain object `store` that refuses writes once its instance is replaced. */
export function renewing<S extends Store, I extends Renewable>(
  env: Env,
  { store, onChange }: { readonly store: S; onChange(step: () => void): void },
  create: (fenced: S) => I,
): Renewing<I> {
  const open = new Set<Generation<I>>();
  let current = begin();
  let needsReady = false;

  function begin(): Generation<I> {
    const retirement = new AbortController();
    const instance = create(fence(store, retirement.signal));
    const generation = { instance, retirement, uses: 0, starting: null };
    open.add(generation);
    return generation;
  }

  function close(generation: Generation<I>): Promise<void> {
    generation.closed ??= generation.instance.close().finally(() => open.delete(generation));
    return generation.closed;
  }

  function use(generation: Generation<I>): () => void {
    generation.uses += 1;
    return () => {
      generation.uses -= 1;
      if (generation.uses === 0 && generation !== current) close(generation).catch(logFailure);
    };
  }

  function logFailure(error: unknown): void {
    env.log.warn("a step of reloading the registry failed", { error: errorMessage(error) });
  }

  async function start(generation: Generation<I>): Promise<void> {
    await generation.instance.ready().catch(logFailure).finally(use(generation));
    generation.starting = null;
  }

  onChange(() => {
    const old = current;
    if (old.closed !== undefined) return;
    const release = use(old);
    current = begin();
    old.retirement.abort();
    old.instance.endStreams();
    old.instance.releaseFiles();
    release();
    // This is not awaited, because it uses the store, which waits for this step.
    if (needsReady) current.starting = start(current);
  });

  async function runEach(method: "run" | "runForPulls", stop: AbortSignal): Promise<void> {
    let generation: Generation<I>;
    do {
      generation = current;
      const signal = AbortSignal.any([stop, generation.retirement.signal]);
      setMaxListeners(0, signal);
      await generation.instance[method](signal)
        .catch((error: unknown) => {
          if (generation === current) throw error;
          logFailure(error);
        })
        .finally(use(generation));
    } while (generation !== current && !stop.aborted);
  }

  const handle: Renewable["handle"] = (request, response, expectsContinue) => {
    if (current.starting === null) {
      response.on("close", use(current));
      current.instance.handle(request, response, expectsContinue);
      return;
    }
    void current.starting.then(() => {
      if (!response.destroyed) handle(request, response, expectsContinue);
    });
  };

  const lifecycle: Renewing<Renewable> = {
    handle,
    isWorking: (request) =>
      [...open].map(({ instance }) => instance.isWorking(request)).find((is) => is !== null) ??
      null,
    ready() {
      needsReady = true;
      return current.instance.ready().finally(use(current));
    },
    run: (signal) => runEach("run", signal),
    runForPulls: (signal) => runEach("runForPulls", signal),
    endStreams: () => current.instance.endStreams(),
    close: async () => void (await Promise.all([...open].map(close))),
    epoch: () => epochsOf(store).current(),
  };
  return { ...membersOf(() => current.instance), ...lifecycle };
}

/** The members must be functions or objects. Each one forwards to that of `target()`. */
function membersOf<T extends object>(target: () => T): T {
  const members = Object.entries(target()).map(([name, first]) => {
    const member = () => Reflect.get(target(), name) as (...given: unknown[]) => unknown;
    const call = (...given: unknown[]): unknown => member()(...given);
    return [name, typeof first === "function" ? call : forwardTo(member)];
  });
  return Object.fromEntries(members);
}

function forwardTo<T extends object>(target: () => T): T {
  return new Proxy({} as T, {
    get(_, name) {
      const member: unknown = Reflect.get(target(), name);
      return typeof member === "function" ? member.bind(target()) : member;
    },
  });
}

/** Work that began before the loss must not store what it derived from lost records. */
function fence<S extends Store>(store: S, retired: AbortSignal): S {
  const transact: Store["transact"] = (body) =>
    store.transact(async (transaction) => {
      const value = await body(transaction);
      if (retired.aborted) throw new IoError("unavailable", "the store may have lost commits");
      return value;
    });
  const { current, uncheckedMs, onBegin } = epochsOf(store);
  const steps: Parameters<Epochs["onBegin"]>[0][] = [];
  onBegin(async (transaction, epoch) => {
    for (const step of [...steps]) await step(transaction, epoch);
  });
  // The watch outlives the instance, and must not keep it from being freed.
  retired.addEventListener("abort", () => steps.splice(0), { once: true });
  const epochs: Epochs = { current, uncheckedMs, onBegin: (step) => void steps.push(step) };
  return { ...store, transact, epochs };
}
