// The buttons that start and stop a scan or the generation of an SBOM, and show its log.

import { Button, Group } from "@mantine/core";
import { type ArtifactRef, artifactRoute } from "@sampan/registry/api";
import { Play, ScrollText, Square } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { LogView } from "../../components/code.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { isUnfinished } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";

export interface ScanControlsProps {
  readonly params: ArtifactRef;
  readonly type: "vulnerability" | "sbom";
  readonly latest: { readonly report_id: string; readonly scan_status: string } | undefined;
  readonly startLabel: string;
}

export function ScanControls({ params, type, latest, startLabel }: ScanControlsProps): ReactNode {
  const common = useCommonText();
  const { can } = useProject();
  const [isLogOpen, setLogOpen] = useState(false);
  const body = { scan_type: type };
  const start = useAction(() => send(`POST ${artifactRoute}/scan`, { params, body }));
  const stop = useAction(() => send(`POST ${artifactRoute}/scan/stop`, { params, body }));
  const resource = type === "sbom" ? "sbom" : "scan";
  const isRunning = isUnfinished(latest?.scan_status);
  return (
    <Group gap="xs">
      {latest && can("scan:read") && (
        <Button
          variant="default"
          leftSection={<ScrollText size={15} />}
          onClick={() => setLogOpen(true)}
        >
          {common("log")}
        </Button>
      )}
      {isRunning && can(`${resource}:stop`) && (
        <Button
          variant="default"
          leftSection={<Square size={13} />}
          loading={stop.isPending}
          onClick={() => stop.mutate()}
        >
          {common("stop")}
        </Button>
      )}
      {!isRunning && can(`${resource}:create`) && (
        <Button
          variant={latest ? "default" : "filled"}
          leftSection={<Play size={14} />}
          loading={start.isPending}
          onClick={() => start.mutate()}
        >
          {startLabel}
        </Button>
      )}
      {isLogOpen && latest && (
        <Dialog title={common("log")} size="xl" onClose={() => setLogOpen(false)}>
          <LogView
            endpoint={`GET ${artifactRoute}/scan/:report/log`}
            params={{ ...params, report: latest.report_id }}
            isLive={isRunning}
          />
        </Dialog>
      )}
    </Group>
  );
}
