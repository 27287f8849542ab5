// Refuses a correct password if its account has, or must have, a second factor.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type SecondFactorStep, shownAddress, withSnapshot } from "../../../base/index.ts";
import { noteRefusal } from "../../second-factor/refusals.store.ts";
import { readRequirement } from "../../second-factor/requirement.store.ts";
import { missingStep } from "../../second-factor/second-factor.core.ts";
import { findUserById } from "../../users/users.store.ts";
import { type Identity, type PasswordRef, passwordRefOf } from "../identity.ts";
import type { FailedLogins } from "./failed-logins.ts";

export interface PasswordAlone {
  readonly code: "password-alone";
  readonly user: string;
  readonly step: SecondFactorStep;
  readonly ref: PasswordRef;
}

/** Returns null if the identity's credential is enough. */
export async function refusePasswordAlone(
  store: Store,
  identity: Identity,
): Promise<PasswordAlone | { readonly code: "wrong"; readonly scheme: "basic" } | null> {
  const ref = passwordRefOf(identity);
  if (ref === null) return null;
  const [user, required] = await withSnapshot(store, (reader) =>
    Promise.all([findUserById(reader, ref.userId), readRequirement(reader)]),
  );
  if (user === null) return { code: "wrong", scheme: "basic" };
  const step = missingStep(user, required);
  return step === null ? null : { code: "password-alone", user: user.name, step, ref };
}

/** Records the refusal for the audit log and the health check. */
export async function reportPasswordAlone(
  env: Env,
  deps: { readonly store: Store; readonly failedLogins: Pick<FailedLogins, "record"> },
  { user, ref }: PasswordAlone,
  clientAddress: string | null,
): Promise<void> {
  deps.failedLogins.record({ name: user, clientAddress, reason: "no-code" });
  const refusal = {
    userId: ref.userId,
    client: shownAddress(clientAddress),
    atMs: env.clock.now(),
  };
  // The client must get 401 even on a full disk. An agent would take a server error for an outage.
  await noteRefusal(deps.store, refusal).catch((error: unknown) => {
    if (error instanceof AssertionError) throw error;
    env.log.warn("cannot record a refused login", { user, error: errorMessage(error) });
  });
}
