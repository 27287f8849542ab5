// The patterns of the only repositories that a member or a robot can use.

import { TagsInput } from "@mantine/core";
import type { ReactNode } from "react";
import { useText } from "./messages.ts";

export interface RepositoryLimitFieldProps {
  readonly value: readonly string[] | undefined;
  readonly onChange: (patterns: string[]) => void;
}

export function RepositoryLimitField({
  value = [],
  onChange,
}: RepositoryLimitFieldProps): ReactNode {
  const t = useText();
  return (
    <TagsInput
      label={t("limitField")}
      description={t("limitFieldHint")}
      placeholder={value.length === 0 ? t("limitFieldEmpty") : undefined}
      // A comma may be part of a pattern: {api,web}.
      splitChars={[" "]}
      autoCapitalize="none"
      value={[...value]}
      onChange={(patterns) => onChange(patterns.map((pattern) => pattern.replace(/,$/, "")))}
    />
  );
}
