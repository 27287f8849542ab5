// The result of an artifact's latest scan, small enough for a table row.

import { Badge, Group, Loader, Text } from "@mantine/core";
import type { ApiArtifact } from "@sampan/registry/schema";
import { ShieldCheck, ShieldQuestion } from "lucide-react";
import type { ReactNode } from "react";
import { isUnfinished } from "../../../components/values.tsx";
import { useArtifactText } from "../artifact-messages.ts";
import { isClean, scanOf } from "./findings.ts";
import { SeverityBadges } from "./severity.tsx";

/** The artifact must have been read with `with_scan_overview`. */
export function ScanSummary({ artifact }: { readonly artifact: ApiArtifact }): ReactNode {
  const t = useArtifactText();
  const scan = scanOf(artifact);
  if (scan === undefined) {
    return (
      <Text span size="sm" c="dimmed" className="nowrap">
        {artifact.type === "IMAGE" ? t("notScanned") : "—"}
      </Text>
    );
  }
  const status = scan.scan_status;
  if (isUnfinished(status)) {
    return (
      <Badge color="blue" leftSection={<Loader size={10} color="blue" />}>
        {t(status === "Running" ? "scanning" : "scanQueued")}
      </Badge>
    );
  }
  if (isClean(scan)) {
    return (
      <Badge color="green" leftSection={<ShieldCheck size={13} />}>
        {t("clean")}
      </Badge>
    );
  }
  return (
    <Group gap={4}>
      {status === "Error" && (
        <Badge color="red" title={scan.error}>
          {t("scanFailed")}
        </Badge>
      )}
      {status === "Stopped" && <Badge color="gray">{t("scanStopped")}</Badge>}
      {scan.summary !== undefined && scan.summary.total > 0 && (
        <SeverityBadges counts={scan.summary.summary} isCompact />
      )}
      {scan.coverage?.covered === false && (
        <Badge
          color="yellow"
          leftSection={<ShieldQuestion size={13} />}
          title={scan.coverage.reasons.join("\n")}
        >
          {t("notCovered")}
        </Badge>
      )}
    </Group>
  );
}
