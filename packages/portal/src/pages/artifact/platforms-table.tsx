// The manifests that an index lists, each with its size and scan result.

import { Anchor, Skeleton } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import type { ApiArtifact, ApiArtifactReference } from "@sampan/registry/schema";
import { Cpu } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { describeError, usePage } from "../../api/queries.ts";
import { LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { EmptyState } from "../../components/states.tsx";
import { ShortDigest, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import { ScanSummary } from "../security/findings/scan-summary.tsx";
import { Muted } from "./artifact-badges.tsx";
import { isImage, platformName } from "./artifact-facts.ts";
import { type ArtifactProps, isBeingScanned } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

type Row = ApiArtifactReference & { readonly position: number };

export function PlatformsTable({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const list = useListState();
  const nameOf = ({ platform, annotations }: Row): string => {
    if (annotations?.["vnd.docker.reference.type"] === "attestation-manifest") {
      return t("attestation");
    }
    const name = `${platformName(platform)} ${platform?.["'os.version'"] ?? ""}`;
    return name.trim() || t("noPlatform");
  };
  const platform = (row: Row): ReactNode => (
    <Anchor component={Link} to={artifactLink(repository, row.child_digest)} fw={600}>
      {nameOf(row)}
    </Anchor>
  );
  const withChild = (show: ChildProps["show"]) => (row: Row) => (
    <Child repository={repository} digest={row.child_digest} show={show} />
  );
  return (
    <LocalTable<Row>
      label={t("platforms")}
      list={list}
      rows={artifact.references?.map((child, position) => ({ ...child, position })) ?? []}
      rowKey={(row) => row.position}
      empty={<EmptyState icon={Cpu} title={t("emptyIndex")} />}
      columns={[
        {
          title: t("platform"),
          cell: (row) => withChild((child) => (child ? platform(row) : nameOf(row)))(row),
        },
        {
          title: t("digest"),
          visibleFrom: "sm",
          cell: (row) => <ShortDigest digest={row.child_digest} />,
        },
        isImage(artifact) && {
          title: t("vulnerabilities"),
          cell: withChild((child) => child && <ScanSummary artifact={child} />),
        },
        {
          title: common("size"),
          align: "right",
          cell: withChild((child) => (child ? bytes(child.size) : <Muted>{t("notStored")}</Muted>)),
        },
      ]}
    />
  );
}

interface ChildProps {
  readonly repository: string;
  readonly digest: string;
  /** `child` is undefined if the repository lacks it, as a proxy cache does until it is pulled. */
  readonly show: (child: ApiArtifact | undefined) => ReactNode;
}

/** The cells of a row share one request. */
function Child({ repository, digest, show }: ChildProps): ReactNode {
  const { data, error } = usePage(`GET ${repositoryRoute}/artifacts`, {
    params: repositoryParams(repository),
    query: { q: `digest=${digest},base=*`, with_scan_overview: true },
    pollWhile: ({ rows }) => rows.some(isBeingScanned),
  });
  if (data !== undefined) return show(data.rows[0]);
  return error === null ? <Skeleton h={16} aria-busy /> : <Muted>{describeError(error)}</Muted>;
}
