// The sections about lazy pulls in a project's settings and in an image's overview.

import { Alert, Anchor, Button, Group, Stack, Switch, Text } from "@mantine/core";
import { artifactParams } from "@sampan/registry/api";
import { type ApiArtifact, projectSetting } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useAction } from "../../api/queries.ts";
import { saveFields } from "../../api/records.ts";
import { useProject, useSession } from "../../api/session.ts";
import { CopyLine } from "../../components/code.tsx";
import { Section } from "../../components/page.tsx";
import { isUnfinished, ShortDigest, StatusBadge, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import { shortDigest } from "../artifact/artifact-facts.ts";
import type { ArtifactProps } from "../artifact/artifact-queries.ts";
import { ConvertAllButton, RemoveCopiesButton, sendAll } from "./buttons.tsx";
import { useText } from "./messages.ts";

export function LazyPullSettings(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project, can } = useProject();
  const params = { project: project.name };
  const save = useAction(
    (isOn: boolean) =>
      saveFields("PUT /projects/:project", {
        params,
        shown: project,
        isEdit: false,
        body: { metadata: { lazy_pull: isOn ? "estargz" : "off" } },
      }),
    { success: common("saved") },
  );
  return (
    <Section title={t("lazyPulls")} description={t("hint")}>
      <Stack>
        <Switch
          label={t("onPush")}
          checked={projectSetting(project.metadata, "lazy_pull") === "estargz"}
          disabled={!can("project:update") || save.isPending}
          onChange={(event) => save.mutate(event.currentTarget.checked)}
        />
        <Group gap="xs">
          <ConvertAllButton name={project.name} scope={params} label={t("convertAll")} />
          <RemoveCopiesButton name={project.name} scope={params} label={t("removeAll")} />
        </Group>
      </Stack>
    </Section>
  );
}

export function LazyPullSection({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const { project, can } = useProject();
  const scope = artifactParams(repository, artifact.digest);
  const convert = useAction(() => sendAll("POST", scope));
  const status = artifact.lazy_pull?.status;
  const mayConvert = can("repository:push") && !project.registry_id;
  if (artifact.type !== "IMAGE" || (status === undefined && !mayConvert)) return null;
  const name = `${repository}@${shortDigest(artifact.digest)}`;
  const action =
    status === "Success" ? (
      <RemoveCopiesButton name={name} scope={scope} label={t("remove")} />
    ) : (
      mayConvert &&
      status !== "Copy" &&
      !isUnfinished(status) && (
        <Button variant="default" loading={convert.isPending} onClick={() => convert.mutate()}>
          {t("convert")}
        </Button>
      )
    );
  return (
    <Section title={t("lazyPulls")} description={t("hint")} actions={action}>
      <State repository={repository} state={artifact.lazy_pull} />
    </Section>
  );
}

/** Further names differ only in the tag. */
const namesShownMax = 3;

function State(props: { repository: string; state: ApiArtifact["lazy_pull"] }): ReactNode {
  const { repository, state } = props;
  const t = useText();
  const { bytes } = useFormats();
  const { registryHost } = useSession();
  if (state === undefined) return <Text size="sm">{t("notConverted")}</Text>;
  const { status, digest, size = 0, tags = [], original } = state;
  if (original !== undefined) {
    return (
      <Text size="sm">
        {t("copyOf")}{" "}
        <Anchor component={Link} to={artifactLink(repository, original)}>
          {shortDigest(original)}
        </Anchor>
      </Text>
    );
  }
  const note = state.error ?? state.warning;
  const byDigest = digest === undefined ? [] : [`@${digest}`];
  const ends = tags.length > 0 ? tags.slice(0, namesShownMax).map((tag) => `:${tag}`) : byDigest;
  return (
    <Stack gap="xs">
      <Group gap="md">
        <StatusBadge status={status} />
        {digest !== undefined && <ShortDigest digest={digest} />}
        {digest !== undefined && <Text size="sm">{bytes(size)}</Text>}
      </Group>
      {note !== undefined && (
        <Alert color={status === "Error" ? "red" : "yellow"} className="wrap-anywhere">
          {note}
        </Alert>
      )}
      {ends.map((end) => (
        <CopyLine key={end} text={`${registryHost}/${repository}${end}`} label={t("copyName")} />
      ))}
    </Stack>
  );
}
