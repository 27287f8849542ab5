// Says which of the project's pull policies block an artifact, and why.

import { Alert, Box } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import { ShieldAlert, ShieldBan } from "lucide-react";
import { type ReactNode, useEffect, useRef } from "react";
import { useJson } from "../../api/queries.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { useText as useBlockText } from "../blocks/messages.ts";
import { ScanControls } from "../security/scan-controls.tsx";
import { isModel, isScannable } from "./artifact-facts.ts";
import { type ArtifactProps, isBeingScanned } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

export function PolicyAlerts({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const blockText = useBlockText();
  const params = artifactParams(repository, artifact.digest);
  const { data, error, refetch } = useJson(`GET ${artifactRoute}/policy-violations`, { params });
  // The end of a scan may change the verdict.
  const isScanning = isBeingScanned(artifact);
  const wasScanning = useRef(isScanning);
  useEffect(() => {
    if (wasScanning.current && !isScanning) void refetch();
    wasScanning.current = isScanning;
  }, [isScanning, refetch]);

  if (error !== null) return <ErrorAlert error={error} title={t("policyUnknown")} />;
  // A model has no tab for scans before its first one.
  const offersScan = isModel(artifact) && !isScannable(artifact);
  return data?.map(({ policy, enforced, reason }) => {
    if (policy === "block") {
      return (
        <Alert
          key={policy}
          color="red"
          icon={<ShieldBan size={18} />}
          title={blockText("isBlocked")}
          className="wrap-anywhere"
        >
          {reason.slice(reason.indexOf(": ") + 2)}
        </Alert>
      );
    }
    const name = t(policy === "signature" ? "signaturePolicy" : "vulnerabilityPolicy");
    const cause = reason.replace(/^blocked by the \w+ policy: /, "");
    return (
      <Alert
        key={policy}
        color={enforced ? "red" : "yellow"}
        icon={enforced ? <ShieldBan size={18} /> : <ShieldAlert size={18} />}
        title={t(enforced ? "blocked" : "wouldBeBlocked", { policy: name })}
        className="wrap-anywhere"
      >
        {cause.charAt(0).toUpperCase() + cause.slice(1)}
        {policy !== "signature" && offersScan && (
          <Box mt="xs">
            <ScanControls
              params={params}
              type="vulnerability"
              latest={undefined}
              startLabel={t("scan")}
            />
          </Box>
        )}
      </Alert>
    );
  });
}
