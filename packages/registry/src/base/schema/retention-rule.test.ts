import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { decodeRetentionRule, encodeRetentionRule } from "./retention-rule.ts";

test("a rule's settings survive encoding, with several selections and exclusions", () => {
  for (const untagged of [true, false]) {
    const settings = {
      template: "nDaysSinceLastPull",
      amount: 30,
      repositories: [{ pattern: "tools/**", excludes: true }],
      tags: [
        { pattern: "v*", excludes: false },
        { pattern: "*-rc", excludes: true },
      ],
      untagged,
    } as const;
    deepEqual(decodeRetentionRule(encodeRetentionRule(settings)), settings);
  }
});

test("untagged artifacts are selected as in Harbor, where an exclusion inverts the flag", () => {
  const cases = [
    ["matches", "", true],
    ["excludes", "", true],
    ["matches", '{"untagged":true}', true],
    ["matches", '{"untagged":false}', false],
    ["excludes", '{"untagged":true}', false],
    ["excludes", '{"untagged":false}', true],
  ] as const;
  for (const [decoration, extras, expected] of cases) {
    const rule = { tag_selectors: [{ decoration, pattern: "v*", extras }] };
    equal(decodeRetentionRule(rule).untagged, expected, `${decoration} ${extras}`);
  }
});
