// Says what a retention rule retains, and where.

import { Code, Group, Text } from "@mantine/core";
import {
  type ApiRetentionRule,
  decodeRetentionRule,
  type RetentionSelection,
  readsVersions,
} from "@sampan/registry/schema";
import { Fragment, type ReactNode } from "react";
import { useText } from "./messages.ts";

export function RuleSummary({ rule }: { readonly rule: ApiRetentionRule }): ReactNode {
  const t = useText();
  const { template, amount, repositories, tags, untagged, ...settings } = decodeRetentionRule(rule);
  return (
    <div className="wrap-anywhere">
      <Text size="sm" fw={600}>
        {t(`${template}Summary`, { count: amount })}
      </Text>
      <Group fz="sm" gap="md" style={{ rowGap: 0 }}>
        <Selections label={t("repositories")} selections={repositories} />
        <Selections label={t("tags")} selections={tags} />
        {(["labels", "excludeLabels"] as const).map((field) => {
          const names = settings[field]?.map((pattern) => ({ pattern, excludes: false }));
          return names && <Selections key={field} label={t(field)} selections={names} />;
        })}
        {settings.versions === "strict" && readsVersions({ template, tags }) && (
          <Text size="sm" c="dimmed">
            {t("strictVersions")}
          </Text>
        )}
        {settings.expiry && (
          <Text size="sm" c="dimmed">
            {t("withExpiry")}
          </Text>
        )}
        <Text size="sm" c="dimmed">
          {t(untagged ? "withUntagged" : "withoutUntagged")}
        </Text>
      </Group>
    </div>
  );
}

interface SelectionsProps {
  readonly label: string;
  readonly selections: readonly RetentionSelection[];
}

function Selections({ label, selections }: SelectionsProps): ReactNode {
  const t = useText();
  return (
    <span>
      <Text span inherit c="dimmed">
        {label}
      </Text>
      {selections.map(({ pattern, excludes }, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: the selections have no state and may repeat.
        <Fragment key={index}>
          {excludes ? ` ${t("except")} ` : index > 0 ? ` ${t("and")} ` : " "}
          <Code>{pattern}</Code>
        </Fragment>
      ))}
    </span>
  );
}
