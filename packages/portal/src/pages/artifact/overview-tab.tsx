// An artifact's key figures, details, runtime configuration and annotations.

import { Anchor, Group, Stack } from "@mantine/core";
import { Fragment, type ReactNode } from "react";
import { CopyButton } from "../../components/code.tsx";
import { Section } from "../../components/page.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { LazyPullSection } from "../lazy-pull/sections.tsx";
import { ScanSummary } from "../security/findings/scan-summary.tsx";
import { SignedState, TagBadges } from "./artifact-badges.tsx";
import { fieldsOf, platformsOf, textOf } from "./artifact-facts.ts";
import type { ArtifactProps } from "./artifact-queries.ts";
import { useText } from "./messages.ts";
import "./artifact.css";

/** A fact whose value is "" or false is left out. */
type Fact = readonly [name: string, value: ReactNode];

export function OverviewTab({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const config = fieldsOf(artifact.extra_attrs);
  const runtime = fieldsOf(config["config"]);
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
  const details: Fact[] = [
    [t("digest"), digest],
    [t("tags"), tags],
    [t("platforms"), platformsOf(artifact).join(", ")],
    [common("size"), bytes(artifact.size)],
    [t("author"), textOf(config["author"])],
    [t("mediaType"), artifact.artifact_type ?? artifact.manifest_media_type],
  ];
  const status: Fact[] = [
    [t("vulnerabilities"), artifact.type === "IMAGE" && <ScanSummary artifact={artifact} />],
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

function factsOf(map: unknown): Fact[] {
  return Object.entries(fieldsOf(map)).map(([name, value]) => [name, textOf(value) || "—"]);
}

interface FactsProps {
  readonly title: string;
  readonly facts: readonly Fact[];
  readonly hasLongNames?: boolean;
}

function Facts({ title, facts, hasLongNames }: FactsProps): ReactNode {
  const shown = facts.filter(([, value]) => value !== "" && value !== false);
  if (shown.length === 0) return null;
  return (
    <Section title={title}>
      <dl className="artifact-facts" data-long-names={hasLongNames}>
        {shown.map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>
              {typeof value === "string" && /^https?:\/\/\S+$/.test(value) ? (
                <Anchor href={value} target="_blank" rel="noopener noreferrer nofollow">
                  {value}
                </Anchor>
              ) : (
                value
              )}
            </dd>
          </Fragment>
        ))}
      </dl>
    </Section>
  );
}
