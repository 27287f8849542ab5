// The console of a store whose PD runs in another process. Only PD has the state of the cluster.

import { Button, Group, Paper, Stack } from "@mantine/core";
import { Signpost } from "lucide-react";
import type { ReactNode } from "react";
import { remotePd } from "../api/console.ts";
import { PageHeader } from "../components/page.tsx";
import { EmptyState } from "../components/states.tsx";
import { Remedy } from "../pages/health/remedy.tsx";
import { useText } from "./messages.ts";

export function PagesElsewhere(): ReactNode {
  const t = useText();
  const hint = (
    <Stack gap="xs">
      {remotePd?.length ? (
        <span>{t("pdAddresses", { addresses: remotePd.join(", ") })}</span>
      ) : null}
      <span>
        <Remedy text={t("elsewhereHint")} />
      </span>
    </Stack>
  );
  return (
    <>
      <PageHeader title={t("store")} />
      <Paper withBorder>
        <EmptyState icon={Signpost} title={t("elsewhere")} hint={hint}>
          <Group gap="xs" justify="center">
            <Button component="a" href="/debug" variant="default">
              {t("storeStatus")}
            </Button>
            <Button component="a" href="/metrics" variant="default">
              {t("metrics")}
            </Button>
          </Group>
        </EmptyState>
      </Paper>
    </>
  );
}
