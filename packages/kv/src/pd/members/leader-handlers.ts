// Wraps PD's handlers so that a member serves them only while it is the leader.

import { IoError } from "@sampan/env";
import type { Service } from "../../proto/service.ts";
import { type Call, CallRefused, type Handlers } from "../../rpc/handlers.ts";
import { methodsOf } from "../../rpc/routes.ts";
import type { PdLeader } from "./pd-leader.ts";

export interface Leading<Methods> {
  /** Returns the leader after confirming its leadership, or fails with `CallRefused`. */
  readonly driver: () => Promise<PdLeader>;
  /** Returns true if that leader's lease holds, so that `driver` need not be awaited. */
  readonly hasLease: (pdLeader: PdLeader) => boolean;
  readonly handlers: (pdLeader: PdLeader) => Handlers<Methods>;
}

type One = (request: unknown, call: Call) => unknown;
type Stream = (requests: AsyncIterable<unknown>, call: Call) => AsyncIterable<object>;

export function leaderHandlers<Methods extends object>(
  service: Service<Methods>,
  leading: Leading<Methods>,
): Handlers<Methods> {
  const handlerOf = (pdLeader: PdLeader, name: string): unknown => {
    const handler = (leading.handlers(pdLeader) as Readonly<Record<string, unknown>>)[name];
    if (handler === undefined) throw new CallRefused("unimplemented", `${name} is not implemented`);
    return handler;
  };

  /** Throws if the leadership has ended, because this leader's state may then be stale. */
  const stillLeads = async (pdLeader: PdLeader): Promise<void> => {
    if ((await leading.driver()) !== pdLeader) pdLeader.signal.throwIfAborted();
  };

  const one = (name: string): One => {
    return async (request, call) => {
      const pdLeader = await leading.driver();
      try {
        const handled = (handlerOf(pdLeader, name) as One)(request, call);
        // On a hung disk, the handler's write outlasts the leadership.
        const answer = await pdLeader.unlessEnded(Promise.resolve(handled));
        // The handler may have waited for a write while another member became leader. A timestamp
        // from here would then be lower than that leader's.
        await stillLeads(pdLeader);
        return answer;
      } catch (error) {
        pdLeader.signal.throwIfAborted();
        throw asRejection(error);
      }
    };
  };

  const stream = (name: string): Stream => {
    return async function* (requests, call) {
      const pdLeader = await leading.driver();
      const check = () => (leading.hasLease(pdLeader) ? null : stillLeads(pdLeader));
      const answers = (handlerOf(pdLeader, name) as Stream)(checkEach(requests, check), call);
      try {
        for await (const answer of until(answers, pdLeader.signal)) {
          const checking = check();
          if (checking !== null) await checking;
          yield answer;
        }
      } catch (error) {
        throw asRejection(error);
      }
    };
  };

  const answers = methodsOf(service).map(({ method, name }) => {
    return [name, method.streams ? stream(name) : one(name)];
  });
  return Object.fromEntries(answers) as Handlers<Methods>;
}

/** Maps a replication failure to UNAVAILABLE, so that the client retries at the current leader. */
export function asRejection(error: unknown): unknown {
  return error instanceof IoError ? new CallRefused("unavailable", error.message) : error;
}

async function* checkEach<Item>(
  items: AsyncIterable<Item>,
  check: () => Promise<void> | null,
): AsyncGenerator<Item> {
  for await (const item of items) {
    const checking = check();
    if (checking !== null) await checking;
    yield item;
  }
}

/** Yields the items until the signal is aborted, then throws its reason, even while waiting. */
export async function* until<Item>(
  items: AsyncIterable<Item>,
  signal: AbortSignal,
): AsyncGenerator<Item> {
  const iterator = items[Symbol.asyncIterator]();
  let interrupt: (reason: unknown) => void = () => undefined;
  const end = () => interrupt(signal.reason);
  signal.addEventListener("abort", end);
  try {
    for (;;) {
      signal.throwIfAborted();
      const step = await new Promise<IteratorResult<Item>>((resolve, reject) => {
        interrupt = reject;
        iterator.next().then(resolve, reject);
      });
      if (step.done === true) return;
      yield step.value;
    }
  } finally {
    signal.removeEventListener("abort", end);
    // Not awaited, because the iterator may be blocked forever.
    iterator.return?.().catch(() => undefined);
  }
}
