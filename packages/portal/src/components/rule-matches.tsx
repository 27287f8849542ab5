// Shows how many tags the patterns in a rule's form match, or why the rule would be refused.

import { Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { ruleMatchesQuery } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useJson } from "../api/queries.ts";
import { defineMessages } from "../i18n/messages.ts";

const { useText } = defineMessages(
  "rule-matches",
  {
    none: "These patterns match no existing tag.",
    exactly_one: "These patterns match {{count}} tag.",
    exactly_other: "These patterns match {{count}} tags.",
    atLeast_one: "These patterns match at least {{count}} tag.",
    atLeast_other: "These patterns match at least {{count}} tags.",
  },
  {
    none: "这些模式不匹配任何现有标签。",
    exactly: "这些模式匹配 {{count}} 个标签。",
    atLeast: "这些模式至少匹配 {{count}} 个标签。",
  },
);

const typingPauseMs = 400;

export interface RuleMatchesProps {
  /** The rule's project. A replication rule has none. */
  readonly project?: string;
  readonly rule: Parameters<typeof ruleMatchesQuery>[0];
}

export function RuleMatches({ project, rule }: RuleMatchesProps): ReactNode {
  const t = useText();
  const current = JSON.stringify(ruleMatchesQuery(rule));
  const [settled] = useDebouncedValue(current, typingPauseMs);
  const query = JSON.parse(settled);
  const base = project === undefined ? "/replication" : "/projects/:project";
  const params = { project: project ?? "" };
  const { data } = useJson(`GET ${base}/rule-matches`, { params, query, enabled: !!query });
  // The line keeps its height while it loads, so that the dialog's buttons do not move.
  let text = "\u00a0";
  if (data !== undefined && settled === current) {
    const counted = data.tags === 0 ? "none" : "exactly";
    text = data.problem ?? t(data.complete ? counted : "atLeast", { count: data.tags });
  }
  return (
    <Text size="sm" role="status" fw={500} className="wrap-anywhere">
      {text}
    </Text>
  );
}
