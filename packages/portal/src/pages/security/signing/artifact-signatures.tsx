// The signatures tab of an artifact: who signed it or an index that lists it, and each verdict.

import { Anchor, Badge, Text } from "@mantine/core";
import { artifactRoute } from "@sampan/registry/api";
import type { ApiArtifactSignature } from "@sampan/registry/schema";
import { BadgeCheck, Signature } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson } from "../../../api/queries.ts";
import { useProject, useSession } from "../../../api/session.ts";
import { CopyLine } from "../../../components/code.tsx";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { EmptyState, Loaded } from "../../../components/states.tsx";
import { ShortDigest } from "../../../components/values.tsx";
import { artifactLink } from "../../../links.ts";
import { type ArtifactProps, paramsOf } from "../../artifact/artifact-queries.ts";
import { useArtifactText } from "../artifact-messages.ts";

export function ArtifactSignatures(props: ArtifactProps): ReactNode {
  const t = useArtifactText();
  const { repository, artifact } = props;
  const { registryHost } = useSession();
  const canSign = useProject().can("repository:push");
  const current = useJson(`GET ${artifactRoute}`, {
    params: paramsOf(props),
    query: {
      with_signature: true,
      with_index_signature: true,
      with_tag: false,
      with_accessory: false,
    },
  });
  const columns: Column<ApiArtifactSignature>[] = [
    { title: t("verdict"), cell: (row) => <Verdict signature={row} /> },
    { title: t("signer"), cell: (row) => row.signer ?? "—" },
    { title: t("format"), visibleFrom: "sm", cell: (row) => row.format },
    {
      title: t("details"),
      cell: (row) => (
        <>
          <Text inherit miw={160} className="wrap-anywhere">
            {row.identity?.startsWith("sha256:") ? (
              <>
                {t("keyFingerprint")} <ShortDigest digest={row.identity} />
              </>
            ) : (
              (row.identity ?? row.message)
            )}
          </Text>
          {row.index_digest && (
            <Text size="xs" c="dimmed">
              {t("viaIndex")}{" "}
              <Anchor
                component={Link}
                to={artifactLink(repository, row.index_digest)}
                underline="always"
              >
                <ShortDigest digest={row.index_digest} />
              </Anchor>
            </Text>
          )}
        </>
      ),
    },
  ];
  const command = `sampan artifact sign ${registryHost}/${repository}@${artifact.digest} --key cosign.key`;
  const empty = (
    <EmptyState icon={Signature} title={t("unsigned")} hint={canSign && t("unsignedHint")}>
      {canSign && <CopyLine text={command} />}
    </EmptyState>
  );
  return (
    <Loaded query={current}>
      {({ signatures = [] }) => (
        <LocalTable
          label={t("signatures")}
          columns={columns}
          rows={signatures}
          rowKey={(row) => JSON.stringify(row)}
          empty={empty}
        />
      )}
    </Loaded>
  );
}

const reasonColors = {
  unverified: "yellow",
  "unknown-signer": "orange",
  expired: "orange",
  "wrong-digest": "red",
  attestation: "gray",
  invalid: "red",
} as const;

function Verdict({ signature }: { signature: ApiArtifactSignature }): ReactNode {
  const t = useArtifactText();
  if (signature.valid)
    return (
      <Badge color="green" leftSection={<BadgeCheck size={13} />}>
        {t("valid")}
      </Badge>
    );
  const { reason = "" } = signature;
  const known = Object.hasOwn(reasonColors, reason)
    ? (reason as keyof typeof reasonColors)
    : "invalid";
  return <Badge color={reasonColors[known]}>{t(known)}</Badge>;
}
