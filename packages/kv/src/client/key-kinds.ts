// Asks PD which kinds of keys an API V1 cluster has.

import type { Env } from "@sampan/env";
import { type KeyMode, parseKeyMode } from "../core/index.ts";
import type { FactsResponse } from "../proto/pdpb/facts.ts";
import { Backoffer } from "./routing/backoffer.ts";
import type { Placement } from "./routing/placement.ts";
import { statusOf, unimplemented } from "./transport.ts";

export interface KeyKinds {
  /** The cluster's own kind. An emptied cluster keeps it until a client uses the other. */
  readonly mode: KeyMode;
  /** True if the cluster also has keys of the other kind. */
  readonly isMixed: boolean;
}

interface FactsDeps {
  readonly placement: Placement;
  readonly retryTimeoutMs: number;
}

/** Returns null if PD has no record, as before the first write, with API V2, or in TiKV. */
export async function readKeyKinds(env: Env, deps: FactsDeps): Promise<KeyKinds | null> {
  const facts = await readFacts(env, deps);
  if (facts === null) return null;
  const { isMixed, isRecorded } = facts;
  const mode = parseKeyMode(facts.mode);
  return mode !== null && (isRecorded || isMixed) ? { mode, isMixed } : null;
}

/** Returns null if PD lacks the call, which only Sampan's has. */
export async function readFacts(env: Env, deps: FactsDeps): Promise<FactsResponse | null> {
  try {
    return await deps.placement.ask(
      new Backoffer(env, { forMs: deps.retryTimeoutMs }),
      ({ pd, header }, signal) => pd.ExchangeFacts({ header }, { signal }),
    );
  } catch (error) {
    if (statusOf(error) === unimplemented) return null;
    throw error;
  }
}
