// How far the sweeps of the audit log have come. A sweep without its record starts from the beginning.

import { setting } from "../../base/index.ts";

interface ExcludedSweep {
  /** The last event that was examined. */
  readonly last: number;
  /** The end of the log at that time. The next sweep stops there, to spare readers without a cursor. */
  readonly head: number;
}

export const excludedSweep = setting<ExcludedSweep>("audit-excluded-sweep", {
  name: "the position of the sweep of excluded events",
  repair: "delete",
});

export const pullSweep = setting<{ readonly last: number }>("audit-pull-sweep", {
  name: "the position of the sweep of pulls in the audit log",
  repair: "delete",
});
