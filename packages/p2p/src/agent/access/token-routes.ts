// Keeps a client's bearer token or password away from a host that did not ask for it.
//
// A request reaches a registry by one of two routes: through a supernode, or directly. If their
// `upstreams` differ, the routes end at different hosts, and a token that answers the challenge of
// one must not be sent on the other. So the first route to challenge clients owns that registry's
// tokens, and the other gets them only after it has returned the same challenge. If the agent has
// seen no challenge, as after a restart or in a preheat, the `upstreams` of the supernodes decide.
// They always do for a password, which podman sends without having seen a registry's challenge.

import { type Env, err, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { askForReferrers } from "../../source/referrers.ts";
import { sourceFailure } from "../../source/refusals.ts";
import { type Upstream, upstreamHost } from "../../source/registry-location.ts";
import { isBearerToken } from "../../source/registry-tokens.ts";
import type { Refusal, Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";
import { tokenLifeMs } from "../supernodes/upstreams.ts";

export interface Routes {
  readonly supernodes: Pick<Supernodes, "find" | "manifest" | "referrers">;
  readonly source: Source;
}

type Caller = Pick<BlobRequest, "registry" | "credential">;
/** Null means that no supernode responded. */
type Answer = Result<unknown, Refusal> | null;

interface Challenged {
  readonly issuer: string;
  /** The routes that have returned this issuer's challenge. */
  readonly routes: Set<keyof Routes>;
  /** Monotonic time of the last challenge. */
  readonly at: number;
}

const registriesMax = 1_024;

/** `upstreams` are those of `source`. */
export function guardTokens(
  env: Env,
  { source, supernodes }: Routes & { readonly supernodes: Pick<Supernodes, "tokenHost"> },
  upstreams: readonly Upstream[],
): Routes {
  const differsFromSupernodes = (registry: string): boolean => {
    const host = supernodes.tokenHost(registry);
    return host !== null && host !== upstreamHost(registry, upstreams);
  };
  const challenges = new BoundedCache<string, Challenged>({ max: registriesMax });
  const current = (registry: string): Challenged | null => {
    const known = challenges.peek(registry);
    return known !== undefined && env.clock.monotonic() - known.at < tokenLifeMs ? known : null;
  };

  /** Returns false if the challenge conflicts with that of the other route. */
  const note = (route: keyof Routes, registry: string, issuer: string): boolean => {
    const known = current(registry);
    const isSame = known?.issuer === issuer;
    if (known !== null && !isSame && !known.routes.has(route)) return false;
    const routes = (isSame ? known.routes : new Set<keyof Routes>()).add(route);
    challenges.set(registry, { issuer, routes, at: env.clock.monotonic() });
    return true;
  };

  const send = async <Wanted extends Caller, Reply extends Answer>(
    route: keyof Routes,
    wanted: Wanted,
    ask: (wanted: Wanted) => Promise<Reply>,
  ): Promise<Reply | Result<never, Refusal>> => {
    const registry = wanted.registry.toLowerCase();
    const known = current(registry);
    const hasToken = isBearerToken(wanted.credential);
    const hasPassword = wanted.credential !== "" && !hasToken;
    const isExcluded =
      route === "source" && (known === null || hasPassword) && differsFromSupernodes(registry);
    const withholds = isExcluded || (hasToken && known?.routes.has(route) === false);
    const answer = await ask(withholds ? { ...wanted, credential: "" } : wanted);
    const issuer = issuerOf(answer);
    if (isExcluded) {
      if (answer?.ok !== false || answer.error.status !== 401) return answer;
    } else if (issuer === null) return answer;
    else if (note(route, registry, issuer)) return withholds ? await ask(wanted) : answer;
    const message =
      `cannot authorize a pull from ${registry}: the agent and the supernode read it from ` +
      "different hosts; give both the same --upstreams";
    env.log.warn(message);
    return err(sourceFailure("declined", 403, message));
  };

  return {
    supernodes: {
      find: (wanted, signal) => send("supernodes", wanted, (one) => supernodes.find(one, signal)),
      manifest: (wanted, signal) => {
        return send("supernodes", wanted, (one) => supernodes.manifest(one, signal));
      },
      referrers: (wanted, signal) => {
        return send("supernodes", wanted, (one) => supernodes.referrers(one, signal));
      },
    },
    source: {
      ...source,
      find: (wanted, signal) => send("source", wanted, (one) => source.find(one, signal)),
      manifest: (wanted, signal) => send("source", wanted, (one) => source.manifest(one, signal)),
      referrers: (wanted, signal) => {
        return send("source", wanted, (one) => askForReferrers(source, one, signal));
      },
      read: (wanted, range, signal) => {
        return send("source", wanted, (one) => source.read(one, range, signal));
      },
      pieceHashes: async (wanted, request, signal) => {
        const ask = async (one: BlobRequest) =>
          ok((await source.pieceHashes?.(one, request, signal)) ?? null);
        const answer = await send("source", wanted, ask);
        return answer.ok ? answer.value : null;
      },
    },
  };
}

/** Returns the token service and audience of a Bearer challenge, or null for any other answer. */
function issuerOf(answer: Answer): string | null {
  const challenge = answer?.ok === false ? (answer.error.challenge ?? "") : "";
  if (!/^Bearer\b/i.test(challenge)) return null;
  const parameter = (name: string): string => {
    return new RegExp(`[ ,]${name}="?([^",]*)`, "i").exec(challenge)?.[1] ?? "";
  };
  // A supernode may reach the registry in its own process without TLS.
  return `${parameter("realm").replace(/^https?:/i, "")} ${parameter("service")}`;
}
