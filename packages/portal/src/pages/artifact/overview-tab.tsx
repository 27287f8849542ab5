// An artifact's key figures, details, runtime configuration and annotations.

import { Group, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { CopyButton } from "../../components/code.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { LazyPullSection } from "../lazy-pull/sections.tsx";
import { ScanSummary } from "../security/findings/scan-summary.tsx";
import { SignedState, TagBadges } from "./artifact-badges.tsx";
import { fieldsOf, isModel, isScannable, platformsOf, textOf } from "./artifact-facts.ts";
import type { ArtifactProps } from "./artifact-queries.ts";
import { type Fact, Facts, factsOf } from "./facts.tsx";
import { useText } from "./messages.ts";
import { ModelParameters } from "./model-tabs.tsx";

export function OverviewTab({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const config = fieldsOf(artifact.extra_attrs);
  // In a model, this field holds the parameters.
  const runtime = isModel(artifact) ? {} : fieldsOf(config["config"]);
  const created = textOf(config["created"]);
  const digest = (
    <Group gap={4} wrap="nowrap" align="flex-start">
      <code>{artifact.digest}</code>
      <CopyButton text={artifact.digest} label={t("copyDigest")} />
    </Group>
  );
  const tags = artifact.tags ? <TagBadges tags={artifact.tags} max={10} /> : t("untagged");
  const signature = <SignedState artifact={artifact} />;
  const pushed = <Time value={artifact.push_time} />;
  const isPulled = Date.parse(artifact.pull_time ?? "") > 0;
  const pulled = isPulled ? <Time value={artifact.pull_time} /> : common("never");
  // Ollama's config has the media type of a container image's.
  const type = artifact.model?.format === "ollama" ? undefined : artifact.artifact_type;
  const details: Fact[] = [
    [t("digest"), digest],
    [t("tags"), tags],
    [t("platforms"), platformsOf(artifact).join(", ")],
    [common("size"), bytes(artifact.size)],
    [t("author"), textOf(config["author"])],
    [t("mediaType"), type ?? artifact.manifest_media_type],
  ];
  const status: Fact[] = [
    [t("vulnerabilities"), isScannable(artifact) && <ScanSummary artifact={artifact} />],
    [t("signature"), signature],
    [t("built"), created && <Time value={created} />],
    [t("pushed"), pushed],
    [t("pulled"), pulled],
  ];
  const chart: Fact[] = [
    [common("description"), textOf(config["description"])],
    [t("version"), textOf(config["version"])],
    [t("appVersion"), textOf(config["appVersion"])],
    [t("kubeVersion"), textOf(config["kubeVersion"])],
    [t("home"), textOf(config["home"])],
  ];
  const environment = Array.isArray(runtime["Env"]) ? runtime["Env"].map(textOf) : [];
  const configuration: Fact[] = [
    [t("entrypoint"), code(textOf(runtime["Entrypoint"]))],
    [t("command"), code(textOf(runtime["Cmd"]))],
    [t("user"), code(textOf(runtime["User"]))],
    [t("workingDirectory"), code(textOf(runtime["WorkingDir"]))],
    [t("ports"), code(Object.keys(fieldsOf(runtime["ExposedPorts"])).join(", "))],
    [t("volumes"), code(Object.keys(fieldsOf(runtime["Volumes"])).join(", "))],
    [t("environment"), code(environment.join("\n"))],
  ];
  return (
    <Stack>
      {artifact.model && <ModelParameters model={artifact.model} />}
      <div className="artifact-summary">
        <Facts title={t("details")} facts={details} />
        <Facts title={common("status")} facts={status} />
      </div>
      {artifact.type === "CHART" && <Facts title={t("kindChart")} facts={chart} />}
      <Facts title={t("configuration")} facts={configuration} />
      <LazyPullSection repository={repository} artifact={artifact} />
      <Facts title={t("annotations")} facts={factsOf(artifact.annotations)} hasLongNames />
      <Facts title={t("imageLabels")} facts={factsOf(runtime["Labels"])} hasLongNames />
    </Stack>
  );
}

function code(text: string): ReactNode {
  return text && <code>{text}</code>;
}
