// Refuses to turn on a protection that a running registry of an older release would ignore.

import { failed } from "../../management/failure.ts";
import type { ApiReply, Context } from "../../management/route.ts";
import { findOlderRegistries } from "../pulls/roll-call.ts";

/** `action` completes "cannot …". */
export async function denyDuringUpgrade(
  { env, store }: Context,
  action: string,
): Promise<ApiReply | null> {
  if ((await findOlderRegistries(env, store)).length === 0) return null;
  const cause = "a registry of release 0.4.0 or earlier uses the store and would ignore it";
  return failed("precondition", `cannot ${action}: ${cause}; upgrade all registries first`);
}
