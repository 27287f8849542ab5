// Everything that a report says about one finding. The text comes from advisories and is untrusted.

import { Anchor, Badge, Group, Stack, Table, Text } from "@mantine/core";
import type { ApiReportItem } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useSession } from "../../../api/session.ts";
import { Dialog } from "../../../components/dialogs.tsx";
import { ShortDigest, Time } from "../../../components/values.tsx";
import { useArtifactText } from "../artifact-messages.ts";
import { scoreOf } from "./findings.ts";
import { searchLink } from "./search-link.ts";
import { FindingSeverityBadge } from "./severity.tsx";

export interface FindingDialogProps {
  readonly finding: ApiReportItem;
  readonly onClose: () => void;
}

export function FindingDialog({ finding, onClose }: FindingDialogProps): ReactNode {
  const t = useArtifactText();
  const { isAdmin } = useSession();
  const score = scoreOf(finding);
  const vector = finding.preferred_cvss.vector_v3 || finding.preferred_cvss.vector_v2;
  const links = [...new Set(finding.links)].filter((link) => /^https?:\/\//i.test(link));
  const references = links.map((link) => (
    <Anchor key={link} href={link} target="_blank" rel="noreferrer" display="block" py={2}>
      {link}
    </Anchor>
  ));
  const facts: [string, ReactNode][] = [
    [t("package"), finding.package],
    [t("installed"), finding.version],
    [t("fixedIn"), finding.fix_version || t("noFix")],
    [t("score"), score !== null && `${score.toFixed(1)} ${vector}`],
    [t("aliases"), finding.aliases.join(", ")],
    [t("weaknesses"), finding.cwe_ids.join(", ")],
    [t("foundIn"), finding.package_path],
    [t("layer"), finding.layer && <ShortDigest key="layer" digest={finding.layer} />],
    [t("published"), finding.published_time && <Time key="time" value={finding.published_time} />],
    [t("justification"), finding.justification],
    [
      t("exemptionEnds"),
      finding.exemption_end_time && <Time key="end" value={finding.exemption_end_time} />,
    ],
    [t("references"), links.length > 0 && references],
  ];
  return (
    <Dialog title={finding.id} size="lg" onClose={onClose}>
      <Stack className="wrap-anywhere">
        <Group gap="xs">
          <FindingSeverityBadge severity={finding.severity} />
          <ExemptionBadge exemption={finding.exemption} />
          {finding.exemption && (
            <Text size="sm" c="dimmed">
              {t("exemptHint")}
            </Text>
          )}
        </Group>
        <Text size="sm" style={{ whiteSpace: "pre-line" }}>
          {finding.description}
        </Text>
        <Table highlightOnHover={false} horizontalSpacing={0} verticalSpacing={6}>
          <Table.Tbody>
            {facts
              .filter(([, value]) => value)
              .map(([label, value]) => (
                <Table.Tr key={label}>
                  <Table.Th scope="row" w={110} fw={400} c="dimmed">
                    {label}
                  </Table.Th>
                  <Table.Td>{value}</Table.Td>
                </Table.Tr>
              ))}
          </Table.Tbody>
        </Table>
        {isAdmin && (
          <Text size="sm">
            <Anchor component={Link} to={searchLink({ search: finding.id })}>
              {t("findAffected")}
            </Anchor>
          </Text>
        )}
      </Stack>
    </Dialog>
  );
}

export function ExemptionBadge({
  exemption,
}: {
  readonly exemption: string | undefined;
}): ReactNode {
  const t = useArtifactText();
  if (exemption === undefined) return null;
  const kinds = ["not_affected", "fixed", "kernel_headers"] as const;
  return <Badge color="gray">{t(kinds.find((kind) => kind === exemption) ?? "allowlisted")}</Badge>;
}
