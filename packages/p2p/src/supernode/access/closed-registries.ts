// Notifies the agents when a registry turns off anonymous access. Otherwise a node that has handled no
// refusal itself would serve that registry's formerly public images to any client in the next outage.

import { type Env, errorMessage, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { isLoginRequired } from "../../source/refusals.ts";
import type { Caller, Refusal, Source } from "../../source/source.ts";
import type { Link } from "../../wire/link.ts";
import type { MessageOf } from "../../wire/messages.ts";

type Notice = MessageOf<"login-required">;

/** Beyond this, an agent that connects gets no notice of the oldest registry. */
const registriesMax = 64;
/** Every agent passes on another supernode's notice. The registry is asked once in this time. */
const checkedMs = 10_000;

export interface ClosedRegistries {
  /** The source whose responses show which registries are closed. */
  readonly source: Source;
  /** Sends the notices to an agent that has connected. */
  send(link: Link): void;
  /** Confirms an agent's notice at the registry, so that no agent can erase the records of other nodes. */
  check(notice: Notice): void;
}

/** `stopped` aborts when the supernode stops. */
export function watchClosedRegistries(
  { clock, log }: Env,
  inner: Source,
  agents: Iterable<Link>,
  stopped: AbortSignal,
): ClosedRegistries {
  const closed = new BoundedCache<string, Notice>({ max: registriesMax });
  const checked = new BoundedCache<string, true>({ max: registriesMax, clock, ttlMs: checkedMs });

  function notify(link: Link, notice: Notice): void {
    if (link.supports("login-required")) link.send(notice);
  }

  function observe<Value>(
    { credential, registry, repository }: Caller,
    answer: Result<Value, Refusal>,
  ): Result<Value, Refusal> {
    if (answer.ok) {
      if (credential === "") closed.delete(registry);
    } else if (isLoginRequired(answer.error) && !closed.has(registry)) {
      const notice = { type: "login-required", registry, repository } as const;
      closed.set(registry, notice);
      for (const link of agents) notify(link, notice);
    }
    return answer;
  }

  const observed: Partial<Source> = {
    find: async (wanted, signal) => observe(wanted, await inner.find(wanted, signal)),
    manifest: async (wanted, signal) => observe(wanted, await inner.manifest(wanted, signal)),
  };
  // Unlike a copy, this follows a method that the caller replaces later.
  const source = new Proxy(inner, {
    get: (_, name: keyof Source) => observed[name] ?? inner[name],
  });

  return {
    source,
    send(link) {
      for (const [, notice] of closed.entries()) notify(link, notice);
    },
    check({ registry, repository }) {
      if (closed.has(registry) || checked.has(registry)) return;
      checked.set(registry, true);
      const probe = {
        credential: "",
        reference: "latest",
        accept: "",
        head: true,
        isPreheat: true,
      };
      source.manifest({ registry, repository, ...probe }, stopped).catch((error: unknown) => {
        log.debug("cannot check for anonymous access", { registry, error: errorMessage(error) });
      });
    },
  };
}
