// Shows the members of a project what the system's minimums enforce.

import { Alert, Stack } from "@mantine/core";
import { isEnforced } from "@sampan/registry/schema";
import { Scale } from "lucide-react";
import type { ReactNode } from "react";
import { useProject } from "../../api/session.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { RuleSentence } from "../project/rule-sentence.tsx";
import { RuleSummary } from "../retention/rule-summary.tsx";
import { useText } from "./messages.ts";

const signatures = ["enable_content_trust_cosign", "enable_content_trust"] as const;
const settings = ["auto_scan", "auto_sbom_generation", "prevent_vul", ...signatures] as const;

/** `tab` is the path of the project's tab, which decides the minimums to show. */
export function MinimumsNote({ tab }: { readonly tab: string }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { minimums = {} } = useProject().project;
  const metadata: Partial<Record<string, string>> = minimums.metadata ?? {};
  const level = (["Low", "Medium", "High", "Critical"] as const).find(
    (name) => name.toLowerCase() === metadata["severity"],
  );
  const hours = metadata["prevent_vul_grace_hours"];
  const blocking = [
    t("prevent_vul", { severity: level ? common(level) : t("any") }),
    metadata["prevent_vul_fixable_only"] && t("prevent_vul_fixable_only"),
    metadata["prevent_vul_kernel_headers"] && t("prevent_vul_kernel_headers"),
    hours && t("prevent_vul_grace_hours", { hours }),
    !metadata["reuse_sys_cve_allowlist"] && t("noAllowlist"),
    !metadata["prevent_vul_vex"] && t("noVex"),
  ];
  const sentences = (keys: readonly (typeof settings)[number][]) =>
    keys
      .filter((key) => isEnforced(minimums, key))
      .map((key) => (
        <div key={key}>{key === "prevent_vul" ? blocking.filter(Boolean).join(" ") : t(key)}</div>
      ));
  const lines = {
    security: sentences(settings),
    signers: sentences(signatures),
    "immutable-tags": minimums.immutable_rules?.map((rule) => (
      <RuleSentence key={rule.id} rule={rule} />
    )),
    retention: minimums.retention_rules?.map((rule) => <RuleSummary key={rule.id} rule={rule} />),
  }[tab];
  if (!lines?.length) return null;
  return (
    <Alert role="note" color="gray" mb="lg" icon={<Scale size={16} />} title={t("enforced")}>
      <Stack gap={4}>{lines}</Stack>
    </Alert>
  );
}
