// Checks an installation of release 0.6.0 against what it returned (expected.json in the archive).
//
// It was filled like that of 0.5.0, so the same checks apply. Its recorded responses also have labels,
// measured sizes and the grants of a token that is limited to one project.

import assert from "node:assert/strict";
import { assertHistory, type RecordedHistory, readChart } from "./history.ts";
import {
  checks as checks050,
  createCheck,
  type Expected as Expected050,
} from "./registry-0.5.0.ts";

export interface Expected extends Expected050 {
  /** The path of a manifest that was deleted permanently. */
  readonly purged: string;
  /** By part. */
  readonly history: Readonly<Record<"registry" | "store", RecordedHistory>>;
}

export const checkRegistry = createCheck<Expected>({
  async "the charts keep their points, except in a restore"({ expected, send, isRestored }) {
    for (const [part, recorded] of Object.entries(expected.history)) {
      const chart = await readChart(send, part);
      if (isRestored) assert.throws(() => assertHistory(chart, recorded), /null !== /);
      else assertHistory(chart, recorded);
    }
  },
  ...checks050,
});
