// Copies the agents' running images from the supernodes to the inventory (ADR 0078). Every registry
// follows every supernode without a lease, because applying a report twice changes nothing.

import { type Env, IoError } from "@sampan/env";
import { Mutex, unlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { AgentReport } from "@sampan/oci/model";
import { atOnce, type Loop, loop } from "../../base/index.ts";
import { applyReports } from "../../content/index.ts";
import type { FeedReader } from "./feed-reader.ts";

export const agentsSource = "agents";
const pollMs = 2_000;
const nodesMax = 50_000;

/** Returns a loop for each supernode, so that one that hangs delays no other. */
export function followSupernodes(env: Env, store: Store, feeds: readonly FeedReader[]): Loop[] {
  /** The latest applied report of each node. A supernode that lags must not undo it. */
  const applied = new BoundedCache<string, Pick<AgentReport, "run" | "listing">>({ max: nodesMax });
  const mutex = new Mutex();

  const isNew = ({ listing, node, run }: AgentReport): boolean => {
    const last = applied.get(node);
    return last?.run !== run || last.listing < listing;
  };

  /** Returns the nodes whose whole lists are needed. */
  const apply = (reports: readonly AgentReport[]): Promise<string[]> =>
    mutex.run(async () => {
      const due = [...new Map(reports.filter(isNew).map((one) => [one.node, one])).values()];
      const result = await applyReports({ env, store }, agentsSource, due);
      if (!result.ok) throw new IoError(result.error.code, "the reports could not be committed");
      const resend = new Set(result.value.resend);
      for (const { listing, node, run } of due)
        if (!resend.has(node)) applied.set(node, { run, listing });
      return [...resend];
    });

  return feeds.map((feed) => {
    let cursor = "";
    return loop({
      name: `reading the running images from supernode ${feed.name}`,
      effects: "none",
      everyMs: pollMs,
      async run(signal) {
        const page = await unlessAborted(feed.changes(cursor), signal);
        if (page === null) return undefined;
        let needed: readonly string[] = await apply(page.reports);
        while (needed.length > 0) {
          const lists = await unlessAborted(feed.lists(needed), signal);
          if (lists === null) return undefined;
          await apply(lists.reports);
          needed = lists.rest;
        }
        cursor = page.cursor;
        return page.hasMore ? atOnce : undefined;
      },
    });
  });
}
