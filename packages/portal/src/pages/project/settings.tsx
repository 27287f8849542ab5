// A project's settings: visibility, quota, proxy cache and deletion.

import { Anchor, Button, Stack, Text } from "@mantine/core";
import type { ApiProjectSummary } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { path, request } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { projectLink } from "../../links.ts";
import { DeletionDialog } from "../undo/deletion-dialog.tsx";
import { useText as useUndoText } from "../undo/messages.ts";
import { restoreProject } from "../undo/outcomes.tsx";
import { PeriodSection } from "../undo/period.tsx";
import { useLeaveProject } from "./leave-project.ts";
import { useText } from "./messages.ts";
import { ProxySection } from "./proxy-section.tsx";
import { QuotaSection } from "./quota-section.tsx";
import { MirrorSection, VirtualSection } from "./routing-sections.tsx";

export function ProjectSettingsPage(): ReactNode {
  const summary = useJson<ApiProjectSummary>(path`/projects/${useProject().project.name}/summary`);
  const isVirtual = useProject().project.virtual_members !== undefined;
  return (
    <Stack maw={860}>
      <Loaded query={summary}>
        {({ quota, registry, repo_count: repositories }) => (
          <>
            <VisibilitySection />
            {isVirtual && <VirtualSection />}
            {quota && !isVirtual && (
              <QuotaSection used={quota.used.storage} limit={quota.hard.storage} />
            )}
            {registry && <ProxySection upstream={registry} />}
            {registry && <MirrorSection />}
            {!registry && !isVirtual && <PeriodSection />}
            <DeleteSection repositories={repositories} />
          </>
        )}
      </Loaded>
    </Stack>
  );
}

function VisibilitySection(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { name, metadata } = useProject().project;
  const isPublic = metadata["public"] === "true";
  const offered = isPublic ? "makePrivate" : "makePublic";
  // Fixed when the dialog opens, so that a reload of the project cannot reverse its meaning.
  const [change, setChange] = useState<typeof offered | null>(null);
  const body = { metadata: { public: String(change === "makePublic") } };
  return (
    <Section
      title={t("visibility")}
      actions={
        <Button variant="default" onClick={() => setChange(offered)}>
          {t(offered)}
        </Button>
      }
    >
      <Text size="sm">{t(isPublic ? "publicHint" : "privateHint")}</Text>
      {change && (
        <ConfirmDialog
          title={t(change)}
          submitLabel={t(change)}
          success={common("saved")}
          submit={() => request("PUT", path`/projects/${name}`, { body })}
          onClose={() => setChange(null)}
        >
          {t(`${change}Warning`, { name })}
        </ConfirmDialog>
      )}
    </Section>
  );
}

function DeleteSection({ repositories }: { repositories: number }): ReactNode {
  const t = useText();
  const undoText = useUndoText();
  const { isAdmin } = useSession();
  const { name, project_id: id } = useProject().project;
  const leave = useLeaveProject();
  const [isAsking, setAsking] = useState(false);
  return (
    <Section
      title={t("deleteProject")}
      actions={
        <Button color="red.9" disabled={repositories > 0} onClick={() => setAsking(true)}>
          {t("deleteProject")}
        </Button>
      }
    >
      <Text size="sm">
        {repositories === 0 ? (
          t("deleteHint")
        ) : (
          <>
            {t("deleteBlocked", { count: repositories })}{" "}
            <Anchor component={Link} to={projectLink(name)} underline="always">
              {t("showRepositories")}
            </Anchor>
          </>
        )}
      </Text>
      {isAsking && (
        <DeletionDialog
          title={t("deleteProject")}
          target={path`/projects/${name}`}
          success={t("projectDeleted")}
          undo={isAdmin ? () => restoreProject(id) : null}
          undoNote={undoText("projectRestoreHint")}
          onDeleted={leave}
          onClose={() => setAsking(false)}
        >
          {t("deleteProjectWarning", { name })}
        </DeletionDialog>
      )}
    </Section>
  );
}
