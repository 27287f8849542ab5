// Sets up and uses a user's second factor. The result of a guess is returned only after it
// has committed, so concurrent requests to several registries get no more guesses than one client.

import { assert, type Env, err, ok, type Result, trustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, runTransaction } from "../../base/index.ts";
import { openSecret, sealSecret } from "../keys/sealed-secrets.ts";
import { findUserById, putUser, type User } from "../users/users.store.ts";
import { recoveryHashOf, stepOf } from "./codes.ts";
import { factorAddress, judge, type SecondFactor } from "./second-factor.core.ts";
import { addFactorEvent } from "./second-factor.store.ts";

interface Deps {
  readonly env: Env;
  readonly store: Store;
}

export type FactorFailure =
  | { readonly code: "code-wrong" | "key-unreadable" | "account-changed" }
  | { readonly code: "locked"; readonly waitMs: number }
  | CommitFailure;

const idBytes = 12;

export interface Enrolment {
  readonly secret: string;
  readonly code: string;
  readonly recoveryCodes: readonly string[];
}

/** Returns the ID of the new factor. `known` is the user whose password was checked. */
export async function enrol(
  { env, store }: Deps,
  known: User,
  { secret, code, recoveryCodes }: Enrolment,
): Promise<Result<string, FactorFailure>> {
  const step = await stepOf(secret, code, env.clock.now());
  if (step === null) return err({ code: "code-wrong" });
  const sealed = await sealSecret(env, store, { secret, address: factorAddress(known.id) });
  if (!sealed.ok) return sealed;
  const secondFactor: SecondFactor = {
    id: Buffer.from(env.random.bytes(idBytes)).toString("base64url"),
    sealed: sealed.value,
    recoveryHashes: recoveryCodes.map(recoveryHashOf),
    usedSteps: [step],
    failures: 0,
    failedMs: 0,
  };
  return runTransaction<string, FactorFailure>(store, async (transaction) => {
    const user = await findUserById(transaction, known.id);
    if (user?.secondFactor?.id === secondFactor.id) return ok(secondFactor.id);
    if (!isUnchanged(user, known)) return err({ code: "account-changed" });
    putUser(transaction, { ...user, secondFactor });
    addFactorEvent(env, transaction, { user, details: "second factor set up" });
    return ok(secondFactor.id);
  });
}

function isUnchanged(user: User | null, known: User): user is User {
  if (user === null || user.disabled) return false;
  return (
    user.passwordHash === known.passwordHash && user.secondFactor?.id === known.secondFactor?.id
  );
}

/** Uses up a code, or counts it as wrong. If it is accepted, `newRecoveryCodes` replace the user's. */
export async function spendCode(
  { env, store }: Deps,
  known: User,
  code: string,
  newRecoveryCodes?: readonly string[],
): Promise<Result<null, FactorFailure>> {
  assert(known.secondFactor !== undefined, "only a user with a second factor is asked for a code");
  const { sealed } = known.secondFactor;
  const secret = await openSecret(store, { sealed, address: factorAddress(known.id) });
  const step = secret === null ? null : await stepOf(secret, code, env.clock.now());
  const guess = { step, recoveryHash: recoveryHashOf(code) };
  // A failure is the transaction's value, because a wrong code must commit too.
  const spent = await runTransaction<FactorFailure | null, never>(
    store,
    async (transaction, attempt) => {
      const user = await findUserById(transaction, known.id);
      const before = user?.secondFactor;
      if (!isUnchanged(user, known) || before === undefined) return ok({ code: "account-changed" });
      if (before.acceptedTs !== undefined && attempt.isOurs(BigInt(before.acceptedTs)))
        return ok(null);

      const verdict = judge(before, guess, trustedTime(env.clock).earliestNow());
      if (verdict.type === "locked") return ok({ code: "locked", waitMs: verdict.waitMs });
      const { factor } = verdict;
      if (verdict.type === "wrong") {
        putUser(transaction, { ...user, secondFactor: factor });
        return ok({ code: secret === null ? "key-unreadable" : "code-wrong" });
      }

      const recoveryHashes = newRecoveryCodes?.map(recoveryHashOf) ?? factor.recoveryHashes;
      const acceptedTs = String(transaction.startTs);
      putUser(transaction, { ...user, secondFactor: { ...factor, recoveryHashes, acceptedTs } });
      if (newRecoveryCodes !== undefined) {
        addFactorEvent(env, transaction, { user, details: "recovery codes replaced" });
      } else if (recoveryHashes.length < before.recoveryHashes.length) {
        addFactorEvent(env, transaction, {
          user,
          details: `recovery code used, ${recoveryHashes.length} left`,
        });
      }
      return ok(null);
    },
  );
  if (!spent.ok) return spent;
  return spent.value === null ? ok(null) : err(spent.value);
}
