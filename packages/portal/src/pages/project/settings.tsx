// A project's settings: visibility, quota, proxy cache and deletion.

import { Button, Stack, Text } from "@mantine/core";
import { type ApiProjectSummary, projectSetting } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { path, request } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { LazyPullSettings } from "../lazy-pull/sections.tsx";
import { PeriodSection } from "../undo/period.tsx";
import { DeleteSection } from "./delete-section.tsx";
import { useText } from "./messages.ts";
import { OverridesSection } from "./overrides-section.tsx";
import { ProxySection } from "./proxy-section.tsx";
import { QuotaSection } from "./quota-section.tsx";
import { MirrorSection, VirtualSection } from "./routing-sections.tsx";

export function ProjectSettingsPage(): ReactNode {
  const summary = useJson<ApiProjectSummary>(path`/projects/${useProject().project.name}/summary`);
  const { isAdmin } = useSession();
  const isVirtual = useProject().project.virtual_members !== undefined;
  return (
    <Stack maw={860}>
      <Loaded query={summary}>
        {({ quota, registry }) => (
          <>
            <VisibilitySection />
            {isVirtual && <VirtualSection />}
            {quota && !isVirtual && (
              <QuotaSection used={quota.used.storage} limit={quota.hard.storage} />
            )}
            {registry && <ProxySection upstream={registry} />}
            {registry && <MirrorSection />}
            {isAdmin && (registry || isVirtual) && <OverridesSection />}
            {!registry && !isVirtual && <PeriodSection />}
            {!registry && !isVirtual && <LazyPullSettings />}
            <DeleteSection />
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
  const isPublic = projectSetting(metadata, "public");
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
