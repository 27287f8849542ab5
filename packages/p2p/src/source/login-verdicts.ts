// Takes the verdicts on logins from a registry's own answers. No cache or record may be between this
// wrapper and the registry, or an outage would renew the grants.

import { type Clock, IoError, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { deniedScope, type LoginGrants } from "./login-grants.ts";
import { isDefinite, isDenial } from "./refusals.ts";
import { canonicalName } from "./registry-location.ts";
import type { Caller, Refusal, Source } from "./source.ts";

type Answer = Result<unknown, Refusal>;

/** How long a repository is taken to stay public or private. */
const knownMs = 60_000;
/** The pause after an anonymous request that had no definite answer. */
const unknownMs = 5_000;
const repositoriesMax = 10_000;

/**
 * A login gets a grant only if the repository refuses anonymous clients. A public one may accept any
 * password, and that grant would open whatever is pushed after the repository has become private.
 */
export function withLoginVerdicts(clock: Clock, source: Source, grants: LoginGrants): Source {
  if (grants.maxAgeMs === null) return source;
  const closed = new BoundedCache<string, boolean>({ max: repositoriesMax, clock });
  const probes = new SingleFlight<string, boolean>();

  const isClosed = async (
    name: string,
    askAnonymously: () => Promise<Answer>,
  ): Promise<boolean> => {
    const probe = async (): Promise<boolean> => {
      const answer = await askAnonymously().catch((error: unknown) => {
        if (error instanceof IoError) return null;
        throw error;
      });
      const isRefused = answer?.ok === false && isDefinite(answer.error);
      closed.set(name, isRefused, isRefused || answer?.ok === true ? knownMs : unknownMs);
      return isRefused;
    };
    // A shared probe is aborted with the request that started it.
    return closed.get(name) ?? (await probes.run(name, probe).catch(() => false));
  };

  const observe = async <Reply extends Answer>(
    caller: Caller,
    ask: () => Promise<Reply>,
    askAnonymously: () => Promise<Answer>,
  ): Promise<Reply> => {
    // A token outlives its login, so a grant counts from the request for the token, and any refusal
    // since then is the later verdict. An older token is replaced, or the grant would end early.
    const askedMs = clock.now();
    const afterMs = Math.max(grants.refusedMs(caller), askedMs - grants.lagMs / 2);
    const cachedMs = source.keepTokenAfter?.(caller, afterMs) ?? askedMs;
    const reply = await ask();
    const answer: Answer = reply;
    const name = canonicalName(caller);
    const isDenied = !answer.ok && isDenial(answer.error);
    if (caller.credential === "") {
      if (answer.ok || isDenied) closed.set(name, isDenied, knownMs);
    } else if (isDenied) {
      await grants.note(deniedScope(caller, answer.error), { isAllowed: false, atMs: clock.now() });
    } else if (answer.ok && grants.covers(caller) && (await isClosed(name, askAnonymously))) {
      // The request may have shared a token request that was already in flight.
      const atMs = Math.min(cachedMs, source.keepTokenAfter?.(caller, -1) ?? askedMs);
      // After the clock has gone back, the token's age is unknown. The next request gets a new one.
      if (atMs > clock.now()) source.keepTokenAfter?.(caller, Infinity);
      else await grants.note(caller, { isAllowed: true, atMs });
    }
    return reply;
  };

  return {
    ...source,
    find: (wanted, signal, wholeBytes) => {
      const probe = () => source.find({ ...wanted, credential: "" }, signal);
      return observe(wanted, () => source.find(wanted, signal, wholeBytes), probe);
    },
    manifest: (wanted, signal) => {
      const { pulledAgoMs: _, ...uncounted } = wanted;
      const anonymous = { ...uncounted, credential: "", head: true, isPreheat: true };
      const probe = () => source.manifest(anonymous, signal);
      return observe(wanted, () => source.manifest(wanted, signal), probe);
    },
  };
}
