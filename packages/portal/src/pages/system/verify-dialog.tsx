// Verifies the hash chain of the audit log, one batch of entries per request.

import { Alert, Group, Loader, Stack, Text } from "@mantine/core";
import type { ApiAuditCheck } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { ShieldAlert, ShieldCheck } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { CopyLine } from "../../components/code.tsx";
import { Dialog } from "../../components/dialogs.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useText } from "./messages.ts";

export function VerifyDialog({ onClose }: { onClose: () => void }): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const [checked, setChecked] = useState(0);
  const { data, error, refetch } = useQuery({
    queryKey: ["audit-verification"],
    queryFn: ({ signal }) => verifyChain(signal, setChecked),
    gcTime: 0,
    refetchOnWindowFocus: false,
    refetchOnReconnect: false,
  });
  return (
    <Dialog title={t("verify")} size="lg" onClose={onClose}>
      <Stack>
        <Text size="sm">{t("verifyHint")}</Text>
        <ErrorAlert error={error} onRetry={() => void refetch()} />
        {data === undefined && error === null && (
          <Group gap="xs" role="status">
            <Loader size="xs" />
            <Text size="sm">{t("entriesChecked", { checked: number(checked) })}</Text>
          </Group>
        )}
        {data !== undefined && data.broken !== null && (
          <Alert color="red" icon={<ShieldAlert size={18} />} title={t("chainBroken")}>
            {t("chainBrokenHint", { id: data.broken })}
          </Alert>
        )}
        {data?.broken === null && (
          <Alert color="green" icon={<ShieldCheck size={18} />} title={t("chainIntact")}>
            {t("entriesChecked", { checked: number(checked) })}
          </Alert>
        )}
        {data?.last && (
          <Stack gap={6}>
            <Text size="sm">{t("lastHash", { id: data.last.seq })}</Text>
            <CopyLine text={data.last.hash} />
          </Stack>
        )}
      </Stack>
    </Dialog>
  );
}

/** Returns the result for the last batch. */
async function verifyChain(
  signal: AbortSignal,
  onProgress: (checked: number) => void,
): Promise<ApiAuditCheck> {
  let after = 0;
  let checked = 0;
  for (;;) {
    const check = await send("GET /audit/verify", { query: { after }, signal });
    checked += check.checked;
    onProgress(checked);
    if (check.done || check.last === null) return check;
    after = check.last.seq;
  }
}
