// The SBOM tab of an artifact: generates the SBOM, lists its packages and downloads it.

import { Alert, Badge, Button, Group, Loader, Paper, Stack, Text } from "@mantine/core";
import { artifactRoute } from "@sampan/registry/api";
import type { SbomFormat } from "@sampan/registry/schema";
import { CircleAlert, Download, Layers, PackageSearch } from "lucide-react";
import { type ReactNode, useMemo } from "react";
import { Link, useLocation } from "react-router";
import { request } from "../../../api/client.ts";
import { useAction, useJson } from "../../../api/queries.ts";
import { useProject } from "../../../api/session.ts";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section } from "../../../components/page.tsx";
import { EmptyState, Loaded } from "../../../components/states.tsx";
import { Toolbar } from "../../../components/toolbar.tsx";
import { isUnfinished, ShortDigest } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { artifactLink } from "../../../links.ts";
import { type ArtifactProps, paramsOf } from "../../artifact/artifact-queries.ts";
import { useArtifactText } from "../artifact-messages.ts";
import { download } from "../download.ts";
import { compareText } from "../findings/findings.ts";
import { ScanControls } from "../scan-controls.tsx";
import { useSbomText } from "./sbom-messages.ts";
import { commentOf, packagesOf, type SbomPackage } from "./spdx.ts";

export function ArtifactSbom(props: ArtifactProps): ReactNode {
  const current = useJson(`GET ${artifactRoute}`, {
    params: paramsOf(props),
    query: { with_sbom_overview: true, with_tag: false },
    pollWhile: (artifact) => isUnfinished(artifact.sbom_overview?.scan_status),
  });
  return (
    <Loaded query={current}>
      {(artifact) => <Sbom repository={props.repository} artifact={artifact} />}
    </Loaded>
  );
}

function Sbom(props: ArtifactProps): ReactNode {
  const t = useArtifactText();
  const { can } = useProject();
  const { sbom_overview: latest, accessories = [], references = [] } = props.artifact;
  // A copied image has its SBOM accessories, but no record of their generation.
  const spdx = accessories.find(({ type }) => type === "sbom.harbor");
  const isIndex = references.length > 0;
  const controls = (
    <ScanControls
      params={paramsOf(props)}
      type="sbom"
      latest={latest}
      startLabel={t(latest || spdx ? "generateAgain" : "generate")}
    />
  );
  return (
    <Stack>
      {isUnfinished(latest?.scan_status) && (
        <Alert
          role="status"
          color="blue"
          icon={<Loader size={16} color="blue" />}
          title={t("generating")}
        >
          {t("runningHint")}
        </Alert>
      )}
      {latest?.scan_status === "Error" && (
        <Alert
          color="red"
          icon={<CircleAlert size={18} />}
          title={t("sbomFailed")}
          className="wrap-anywhere"
        >
          {latest.error}
        </Alert>
      )}
      {spdx !== undefined && <Packages key={spdx.digest} {...props} controls={controls} />}
      {spdx === undefined && (
        <Paper withBorder>
          {isIndex ? (
            <EmptyState icon={Layers} title={t("sbomPerPlatform")} hint={t("sbomPerPlatformHint")}>
              <PlatformLinks {...props} />
              {controls}
            </EmptyState>
          ) : (
            <EmptyState
              icon={PackageSearch}
              title={t("noSbom")}
              hint={`${t("noSbomHint")} ${can("sbom:create") ? "" : t("askMaintainer")}`}
            >
              {controls}
            </EmptyState>
          )}
        </Paper>
      )}
    </Stack>
  );
}

function PlatformLinks({ repository, artifact }: ArtifactProps): ReactNode {
  // The query selects this tab on the platform's page.
  const { search } = useLocation();
  // BuildKit lists its attestations under the platform unknown/unknown.
  const images = artifact.references?.filter(({ platform }) => platform?.os !== "unknown") ?? [];
  return (
    <Group gap="xs" justify="center" mb="xs">
      {images.map(({ child_digest: digest, platform }) => (
        <Button
          key={digest}
          variant="light"
          size="xs"
          component={Link}
          to={artifactLink(repository, digest) + search}
        >
          {[platform?.os, platform?.architecture, platform?.variant].filter(Boolean).join("/") ||
            digest.slice(0, 19)}
        </Button>
      ))}
    </Group>
  );
}

function Packages(props: ArtifactProps & { readonly controls: ReactNode }): ReactNode {
  const t = useArtifactText();
  const sbomText = useSbomText();
  const common = useCommonText();
  const list = useListState({ defaultSort: "name" });
  const sbom = useJson(`GET ${artifactRoute}/sbom`, { params: paramsOf(props) });
  const all = useMemo(() => packagesOf(sbom.data), [sbom.data]);
  const comment = commentOf(sbom.data);
  const wanted = list.search.trim().toLowerCase();
  const field = (["type", "license"] as const).find((name) => list.sort.endsWith(name)) ?? "name";
  const direction = list.sort.startsWith("-") ? -1 : 1;
  const rows = all
    .filter(({ name, version, type, license, supplier, checksum }) =>
      `${name} ${version} ${type} ${license} ${supplier} ${checksum}`
        .toLowerCase()
        .includes(wanted),
    )
    .sort((a, b) => direction * compareText(a[field], b[field]));
  const columns: Column<SbomPackage>[] = [
    { title: common("name"), sort: "name", cell: (row) => <Identity row={row} field="name" /> },
    { title: t("version"), cell: (row) => <Identity row={row} field="version" /> },
    {
      title: t("type"),
      sort: "type",
      cell: (row) => row.type && <Badge color="gray">{row.type}</Badge>,
    },
    { title: t("license"), sort: "license", visibleFrom: "sm", cell: (row) => row.license || "—" },
    { title: sbomText("supplier"), visibleFrom: "md", cell: (row) => row.supplier || "—" },
    {
      title: sbomText("checksum"),
      visibleFrom: "md",
      cell: (row) => (row.checksum ? <ShortDigest digest={row.checksum} /> : "—"),
    },
  ];
  return (
    <Section
      bare
      title={sbom.isSuccess ? t("packageCount", { count: all.length }) : t("packages")}
      description={comment || t("noSbomHint")}
      actions={props.controls}
    >
      <Toolbar list={list} placeholder={t("filterPackages")} actions={<Downloads {...props} />} />
      <Loaded query={sbom}>
        {() => (
          <LocalTable
            label={t("packages")}
            columns={columns}
            rows={rows}
            rowKey={(row) => row.index}
            list={list}
            empty={<EmptyState icon={PackageSearch} title={t("noPackages")} />}
          />
        )}
      </Loaded>
    </Section>
  );
}

function Identity({
  row,
  field,
}: {
  readonly row: SbomPackage;
  readonly field: "name" | "version";
}): ReactNode {
  const t = useSbomText();
  return (
    <>
      {row[field] || "—"}
      {row.guessed.includes(field) && (
        <Badge color="gray" ml={6} title={t("guessedHint")}>
          {t("guessed")}
        </Badge>
      )}
      {field === "name" && row.owner !== "" && (
        <Text size="xs" c="dimmed">
          {t("partOf", { name: row.owner })}
        </Text>
      )}
    </>
  );
}

const formats = {
  spdx: { name: "SPDX", extension: "spdx.json" },
  cyclonedx: { name: "CycloneDX", extension: "cdx.json" },
} as const;

function Downloads(props: ArtifactProps): ReactNode {
  const t = useArtifactText();
  const { repository, artifact } = props;
  const stem = `${repository.replaceAll("/", "-")}-${artifact.digest.split(":")[1]?.slice(0, 12)}`;
  const save = useAction((format: SbomFormat) =>
    download(
      request(`GET ${artifactRoute}/sbom`, { params: paramsOf(props), query: { format } }),
      `${stem}.${formats[format].extension}`,
    ),
  );
  // Harbor's accessory types have no name for a CycloneDX document.
  const hasCycloneDx = artifact.accessories?.some(({ type }) => type === "subject.accessory");
  const available: SbomFormat[] = hasCycloneDx ? ["spdx", "cyclonedx"] : ["spdx"];
  return available.map((format) => (
    <Button
      key={format}
      variant="default"
      leftSection={<Download size={15} />}
      aria-label={t("downloadAs", { format: formats[format].name })}
      loading={save.isPending && save.variables === format}
      onClick={() => save.mutate(format)}
    >
      {formats[format].name}
    </Button>
  ));
}
