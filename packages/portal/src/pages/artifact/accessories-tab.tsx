// The signatures, SBOMs and other artifacts that are attached to an artifact.

import { Anchor } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { ApiAccessory } from "@sampan/registry/schema";
import { Paperclip } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { EmptyState } from "../../components/states.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import type { ArtifactProps } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

export function AccessoriesTab({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const list = useListState({ defaultSort: "-creation_time" });
  const query = usePage(`GET ${artifactRoute}/accessories`, {
    params: artifactParams(repository, artifact.digest),
    query: list.query,
  });
  const kindOf = ({ type, digest }: ApiAccessory): string => {
    if (type === "signature.cosign") return t("cosignSignature");
    if (type === "signature.notation") return t("notationSignature");
    if (type === "sbom.harbor") return "SBOM (SPDX)";
    return digest === artifact.sbom_overview?.cyclonedx_digest
      ? "SBOM (CycloneDX)"
      : t("kindOther");
  };
  const link = ({ digest }: ApiAccessory): ReactNode => (
    <Anchor component={Link} to={artifactLink(repository, digest)} fw={600}>
      <ShortDigest digest={digest} />
    </Anchor>
  );
  return (
    <DataTable
      label={t("accessories")}
      query={query}
      list={list}
      rowKey={(accessory) => accessory.digest}
      empty={
        <EmptyState icon={Paperclip} title={t("noAccessories")} hint={t("noAccessoriesHint")} />
      }
      columns={[
        { title: t("digest"), cell: link },
        { title: t("kind"), sort: "type", cell: kindOf },
        { title: common("size"), sort: "size", align: "right", cell: ({ size }) => bytes(size) },
        {
          title: t("pushed"),
          sort: "creation_time",
          visibleFrom: "sm",
          cell: (accessory) => <Time value={accessory.creation_time} />,
        },
      ]}
    />
  );
}
