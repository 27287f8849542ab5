// The steps with which a machine joins the P2P network. A token exists only in this component's state.

import { Alert, Button, Group, NativeSelect, Stack, Text } from "@mantine/core";
import type { ApiJoinToken } from "@sampan/registry/schema";
import { KeyRound } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { consolePart } from "../../api/console.ts";
import { useAction } from "../../api/queries.ts";
import { CopyLine } from "../../components/code.tsx";
import { ShownOnce } from "../../components/leave-guard.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useText as useActionText } from "./action-messages.ts";
import { useText } from "./messages.ts";
import { Reasons, useRefusals } from "./swarm-control.tsx";

export function JoinSteps({ address }: { readonly address: string }): ReactNode {
  const t = useText();
  const [made, setMade] = useState<ApiJoinToken | null>(null);
  const join = `sampan agent join ${made?.address ?? address} --token ${made?.token ?? "TOKEN"}`;
  return (
    <Stack w="100%" maw={640}>
      {consolePart === null ? <TokenStep made={made} onMade={setMade} /> : <TokenCommand />}
      <Step number={2} text={t("joinAgent")}>
        <CopyLine text={join} />
      </Step>
      <Step number={3} text={t("joinRuntime")}>
        <CopyLine text="sudo sampan agent setup containerd" />
      </Step>
    </Stack>
  );
}

function Step(props: { number: number; text: string; children: ReactNode }): ReactNode {
  return (
    <Stack gap={6}>
      <Text size="sm">{`${props.number}. ${props.text}`}</Text>
      {props.children}
    </Stack>
  );
}

function TokenCommand({ children }: { readonly children?: ReactNode }): ReactNode {
  const t = useText();
  return (
    <Step number={1} text={t("joinToken")}>
      <CopyLine text="sampan supernode token" />
      {children}
    </Step>
  );
}

interface TokenStepProps {
  readonly made: ApiJoinToken | null;
  readonly onMade: (token: ApiJoinToken) => void;
}

function TokenStep({ made, onMade }: TokenStepProps): ReactNode {
  const t = useActionText();
  const { dateTime } = useFormats();
  const refusals = useRefusals("all");
  const [hours, setHours] = useState("24");
  const create = useAction(
    () => send("POST /system/p2p/join-tokens", { body: { hours: Number(hours) } }),
    { showsError: true },
  );
  if (refusals !== null && made === null) {
    return (
      <TokenCommand>
        <Text size="sm" c="dimmed" component="div">
          {t("unavailable")}
          <Reasons rows={refusals} />
        </Text>
      </TokenCommand>
    );
  }
  const lives = [
    { value: "1", label: t("hours", { count: 1 }) },
    { value: "24", label: t("hours", { count: 24 }) },
    { value: "168", label: t("days", { days: 7 }) },
  ];
  return (
    <Step number={1} text={t("tokenHint")}>
      {made === null ? (
        <Group align="flex-end" gap="xs">
          <NativeSelect
            label={t("tokenLife")}
            data={lives}
            value={hours}
            onChange={(event) => setHours(event.currentTarget.value)}
          />
          <Button
            loading={create.isPending}
            onClick={() => create.mutate(undefined, { onSuccess: onMade })}
          >
            {t("createToken")}
          </Button>
        </Group>
      ) : (
        <ShownOnce>
          <Alert role="status" color="yellow" icon={<KeyRound size={18} />}>
            {t("tokenOnce", { time: dateTime(new Date(made.expiry_time)) })}
          </Alert>
        </ShownOnce>
      )}
      <ErrorAlert error={create.error} />
    </Step>
  );
}
