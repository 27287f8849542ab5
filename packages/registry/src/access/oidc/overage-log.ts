// Remembers, for the health checks, the latest users whose groups did not fit into their token.

import type { Env } from "@sampan/env";
import type { Profile } from "../../base/index.ts";
import type { FetchedGroups } from "./group-overage.ts";

const keptMs = 24 * 60 * 60_000;

type Outcome = "listed" | "refused";

interface Overage {
  readonly subject: string;
  readonly user: string;
  /** Empty unless the outcome is `refused`. */
  readonly reason: string;
  /** On the monotonic clock. */
  readonly atMs: number;
}

export interface OverageLog {
  /** `fetched` is null if the token left out no groups. */
  note(profile: Profile, fetched: FetchedGroups | null): void;
  /** Returns null if there was none in the last day. */
  latest(outcome: Outcome): Overage | null;
}

export function createOverageLog({ clock, log }: Env): OverageLog {
  const overages = new Map<Outcome, Overage>();
  return {
    note({ subject, name: user }, fetched) {
      for (const [outcome, overage] of overages) {
        if (overage.subject === subject) overages.delete(outcome);
      }
      if (fetched === null) return;
      const reason = fetched.ok ? "" : fetched.error.message;
      if (!fetched.ok) log.warn("cannot list the OIDC groups of a user", { user, reason });
      overages.set(fetched.ok ? "listed" : "refused", {
        subject,
        user,
        reason,
        atMs: clock.monotonic(),
      });
    },
    latest(outcome) {
      const overage = overages.get(outcome);
      return overage !== undefined && clock.monotonic() - overage.atMs <= keptMs ? overage : null;
    },
  };
}
