// Shows a project's scanner, and lets its administrators choose another.

import { NativeSelect } from "@mantine/core";
import { isEnforced } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { describeError, useJson, usePage } from "../../../api/queries.ts";
import { useProject } from "../../../api/session.ts";
import { usePolicyText } from "../policy-messages.ts";

export interface ScannerChoiceProps {
  /** The UUID of a scanner that the user has chosen but not saved. */
  readonly value: string | undefined;
  readonly onChange: (uuid: string) => void;
}

export function ScannerChoice({ value, onChange }: ScannerChoiceProps): ReactNode {
  const t = usePolicyText();
  const { project, can } = useProject();
  const params = { project: project.name };
  const isFixed = isEnforced(project.minimums, "prevent_vul");
  const canChoose = can("scanner:create") && !isFixed;
  const current = useJson("GET /projects/:project/scanner", { params });
  const candidates = usePage("GET /projects/:project/scanner/candidates", {
    params,
    query: { page_size: 100 },
    enabled: canChoose,
  });
  const others = candidates.data?.rows.filter(
    ({ uuid, disabled }) => uuid !== current.data?.uuid && !disabled,
  );
  const scanners = current.data === undefined ? [] : [current.data, ...(others ?? [])];
  const chosen = scanners.find(({ uuid }) => uuid === value) ?? current.data;
  const failure = current.error ?? candidates.error;
  const problem = (): string | null => {
    if (failure !== null) return describeError(failure);
    if (chosen?.disabled) return t("scannerDisabled");
    return chosen?.health === "unhealthy" ? t("scannerUnhealthy") : null;
  };
  return (
    <NativeSelect
      label={t("scanner")}
      description={isFixed && t("required")}
      data={scanners.map(({ uuid, name }) => ({ value: uuid, label: name }))}
      value={chosen?.uuid ?? ""}
      disabled={!canChoose || current.isPending}
      error={problem()}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}
