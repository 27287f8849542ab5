// The settings that can change at run time, and the registry's version and health.

import { Anchor, Badge, SimpleGrid, Stack } from "@mantine/core";
import type { ApiConfiguration, ApiHealth } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { PageHeader, Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { PeriodSection } from "../undo/period.tsx";
import { SettingsForm } from "./settings-form.tsx";
import { useText } from "./settings-messages.ts";

export function SettingsPage(): ReactNode {
  const t = useText();
  const { info } = useSession();
  const configuration = useJson<ApiConfiguration>("/configurations");
  const health = useJson<ApiHealth>("/health");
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
          <Loaded query={health}>
            {({ status, components }) => (
              <Stat
                label={t("health")}
                value={
                  <Badge size="lg" color={status === "healthy" ? "green" : "red"}>
                    {t(status)}
                  </Badge>
                }
                hint={components.flatMap(({ error }) => error ?? []).join("; ") || t("healthyHint")}
              />
            )}
          </Loaded>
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
