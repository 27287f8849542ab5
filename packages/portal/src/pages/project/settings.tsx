// A project's settings: visibility, quota, proxy cache and deletion.

import { Button, Group, Stack, Text } from "@mantine/core";
import {
  type ApiProject,
  type Visibility,
  visibilityMetadata,
  visibilityOf,
} from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { useJson } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useProject, useSession } from "../../api/session.ts";
import { useAllowedVisibilities } from "../../api/visibility.ts";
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
  const summary = useJson("GET /projects/:project/summary", {
    params: { project: useProject().project.name },
  });
  const { isAdmin } = useSession();
  const isVirtual = useProject().project.virtual_members !== undefined;
  if (!useProject().can("project:update"))
    return (
      <Stack maw={860}>
        <DeleteSection />
      </Stack>
    );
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

const actions = { private: "makePrivate", internal: "makeInternal", public: "makePublic" } as const;

function VisibilitySection(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { name, metadata } = useProject().project;
  const current = visibilityOf(metadata);
  const offered = useAllowedVisibilities().filter((each) => each !== current);
  const needsLogin = useSession().info.sampan_anonymous_access === false;
  const [change, setChange] = useState<Visibility | null>(null);
  const params = { project: name };
  const shown = useShown({ visibility: common(current) }, change !== null);
  const part = (project: ApiProject) => ({ visibility: common(visibilityOf(project.metadata)) });
  return (
    <Section
      title={t("visibility")}
      actions={
        <Group gap="xs">
          {offered.map((each) => (
            <Button key={each} variant="default" onClick={() => setChange(each)}>
              {t(actions[each])}
            </Button>
          ))}
        </Group>
      }
    >
      <Text size="sm">
        {current === "public" && needsLogin ? common("anonymousAccessOff") : t(`${current}Hint`)}
      </Text>
      {change && (
        <ConfirmDialog
          title={t(actions[change])}
          submitLabel={t(actions[change])}
          success={common("saved")}
          submit={() =>
            ifUnchanged(
              "GET /projects/:project",
              { params, shown, part, labelOf: () => t("visibility") },
              (headers) =>
                send("PUT /projects/:project", {
                  params,
                  body: { metadata: visibilityMetadata(change) },
                  headers,
                }),
            )
          }
          onClose={() => setChange(null)}
        >
          {t(`${actions[change === "public" && needsLogin ? "internal" : change]}Warning`, {
            name,
          })}
        </ConfirmDialog>
      )}
    </Section>
  );
}
