// How a registry reads the running images of a supernode's agents. The supernode keeps nothing for its
// readers, so any number of them may follow it.

import type { NodeReport } from "./running.ts";

export interface AgentReport extends NodeReport {
  /** A random number for each start of the agent. */
  readonly run: number;
  /** Counts the agent's listings in that run, which orders the reports of different supernodes. */
  readonly listing: number;
}

export interface ChangesPage {
  readonly reports: readonly AgentReport[];
  /** For the next request. */
  readonly cursor: string;
  readonly hasMore: boolean;
}

export interface ListsPage {
  /** It leaves out the nodes whose lists the supernode does not have. */
  readonly reports: readonly AgentReport[];
  /** The nodes that did not fit in the page. */
  readonly rest: readonly string[];
}

export interface RunningFeed {
  /**
   * Returns the nodes that have reported since the cursor, or all for an unknown one. If a node's changes
   * are no longer known, its report has only its state.
   */
  changes(cursor: string): ChangesPage;
  /** Returns the whole lists of up to `nodeReportsMax` nodes. */
  lists(nodes: readonly string[]): ListsPage;
}
