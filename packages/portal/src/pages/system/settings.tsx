// The settings that can change at run time, and the registry's version and health.

import { Anchor, SimpleGrid, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { PageHeader, Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { HealthStat } from "../health/status.tsx";
import { PeriodSection } from "../undo/period.tsx";
import { SettingsForm } from "./settings-form.tsx";
import { useText } from "./settings-messages.ts";

export function SettingsPage(): ReactNode {
  const t = useText();
  const { info } = useSession();
  const configuration = useJson("GET /configurations");
  return (
    <>
      <PageHeader title={t("settings")} description={t("settingsDescription")} />
      <Stack gap="lg">
        <SimpleGrid cols={{ base: 1, xs: 3 }}>
          <Stat
            label={t("version")}
            value={info.sampan_version ?? "—"}
            hint={
              info.harbor_version &&
              t("harborApi", { version: info.harbor_version.split("-")[0] ?? "" })
            }
          />
          <HealthStat />
          <Stat
            label={t("blobStorage")}
            value={info.registry_storage_provider_name ?? "—"}
            hint={
              <Anchor component={Link} to="/admin/gc">
                {t("seeUsage")}
              </Anchor>
            }
          />
        </SimpleGrid>
        <PeriodSection />
        <Loaded query={configuration}>{(items) => <SettingsForm items={items} />}</Loaded>
      </Stack>
    </>
  );
}
