// Shows and changes how long the recycle bin keeps deletions.

import { Alert, Button, Radio, Stack, Text, TextInput } from "@mantine/core";
import { ownerOf } from "@sampan/registry/api";
import type { ApiTrashPeriod } from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, use, useState } from "react";
import { send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { useAction, useJson } from "../../api/queries.ts";
import { type Condition, ifUnchanged } from "../../api/records.ts";
import { ProjectContext, useSession } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const suggestedPeriod = "7d";

export interface Bin extends ReturnType<typeof ownerOf> {
  readonly level: "project" | "system";
  readonly canChange: boolean;
  savePeriod(period: string, shown: ApiTrashPeriod | undefined): Promise<unknown>;
}

/** Returns the project's bin on a project's pages, and the system's on other pages. */
export function useBin(): Bin {
  const { isAdmin } = useSession();
  const scope = use(ProjectContext);
  if (scope === null) {
    return {
      level: "system",
      ...ownerOf(undefined),
      canChange: isAdmin,
      savePeriod: (period, shown) =>
        ifPeriodUnchanged(undefined, shown, (headers) =>
          send("PUT /configurations", { body: { trash_retention: period }, headers }),
        ),
    };
  }
  const { route, params } = ownerOf(scope.project.name);
  return {
    level: "project",
    route,
    params,
    canChange: scope.can("project:update") && !scope.project.registry_id,
    savePeriod: (period, shown) =>
      ifPeriodUnchanged(scope.project.name, shown, (headers) =>
        send("PUT /projects/:project", {
          params,
          body: { metadata: { trash_retention: period } },
          headers,
        }),
      ),
  };
}

/** The period is a setting of the project or of the system, whose ETag is the condition. */
function ifPeriodUnchanged(
  project: string | undefined,
  shown: ApiTrashPeriod | undefined,
  write: (headers: Condition) => Promise<unknown>,
): Promise<unknown> {
  const { route, params } = ownerOf(project);
  const part = async () => ({
    retention: (await send(`GET ${route}/trash/period`, { params })).retention,
  });
  const seen = { params, shown: { retention: shown?.retention ?? "" }, part };
  return ifUnchanged(
    project === undefined ? "GET /configurations" : "GET /projects/:project",
    seen,
    write,
  );
}

export function usePeriod(): UseQueryResult<ApiTrashPeriod> {
  const { route, params } = useBin();
  return useJson(`GET ${route}/trash/period`, { params });
}

function keptMessage(seconds: number, guaranteedSeconds: number) {
  if (guaranteedSeconds === 0) return "keptFor";
  return guaranteedSeconds < seconds ? "keptAtLeast" : "keptAlways";
}

/** States whether a deletion can be undone, and for how long. */
export function PeriodNote(): ReactNode {
  const t = useText();
  const format = useFormats();
  return (
    <Loaded query={usePeriod()}>
      {({
        retention_seconds: seconds,
        retention_source: source,
        guaranteed_seconds: least = 0,
      }) => (
        <Text size="sm">
          {seconds > 0
            ? t(keptMessage(seconds, least), {
                period: format.period(seconds * 1000),
                least: format.period(least * 1000),
              })
            : t(source === "proxy_cache" ? "offForCache" : "offNote")}
        </Text>
      )}
    </Loaded>
  );
}

export function TurnOnSuggestion(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const bin = useBin();
  const period = usePeriod().data;
  const turnOn = useAction(() => bin.savePeriod(suggestedPeriod, period), {
    success: common("saved"),
  });
  if (period?.retention_seconds !== 0) return null;
  if (period.retention_source === "proxy_cache")
    return (
      <Alert color="blue" mb="lg">
        {t("offForCache")}
      </Alert>
    );
  return (
    <Alert color="blue" mb="lg" title={t("isOff")}>
      {t(bin.canChange ? "turnOnHint" : "askToTurnOn")}
      {bin.canChange && (
        <Button
          size="xs"
          mt="xs"
          display="block"
          loading={turnOn.isPending}
          onClick={() => turnOn.mutate()}
        >
          {t("turnOn")}
        </Button>
      )}
    </Alert>
  );
}

export function PeriodSection(): ReactNode {
  const t = useText();
  const { level, canChange } = useBin();
  const period = usePeriod().data;
  const [isEditing, setEditing] = useState(false);
  return (
    <Section
      title={t("bin")}
      description={canChange && t(`${level}PeriodHint`)}
      actions={
        canChange && (
          <Button variant="default" disabled={!period} onClick={() => setEditing(true)}>
            {t("changePeriod")}
          </Button>
        )
      }
    >
      {period?.retention_seconds === 0 ? <TurnOnSuggestion /> : <PeriodNote />}
      {isEditing && period && <PeriodDialog period={period} onClose={() => setEditing(false)} />}
    </Section>
  );
}

function PeriodDialog({
  period,
  onClose,
}: {
  period: ApiTrashPeriod;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { level, savePeriod } = useBin();
  const shown = useShown(period);
  const isOn = period.retention_seconds > 0;
  const [choice, setChoice] = useState(
    period.retention_source !== level ? "default" : isOn ? "own" : "off",
  );
  const [own, setOwn] = useState(isOn ? period.retention : suggestedPeriod);
  const inherited = period.system_retention === "off" ? t("off") : period.system_retention;
  const isMissing = choice === "own" && own.trim() === "";
  return (
    <FormDialog
      title={t("changePeriod")}
      submitLabel={common("save")}
      success={common("saved")}
      isDestructive={isOn && choice === "off"}
      validate={() => !isMissing}
      submit={() => savePeriod(choice === "own" ? own : choice, shown)}
      onClose={onClose}
    >
      <Radio.Group label={t("bin")} value={choice} onChange={setChoice}>
        <Stack gap="xs" mt="xs">
          <Radio value="default" label={t(`${level}Default`, { period: inherited })} />
          <Radio value="own" label={t("ownPeriod")} />
          <Radio value="off" label={t("off")} />
        </Stack>
      </Radio.Group>
      {choice === "own" && (
        <TextInput
          label={t("period")}
          description={t("periodFormat")}
          maxLength={64}
          value={own}
          error={isMissing && common("required")}
          onChange={(event) => setOwn(event.currentTarget.value)}
        />
      )}
      {isOn && (
        <Alert color="yellow">{t(choice === "off" ? "offWarning" : "shorterWarning")}</Alert>
      )}
    </FormDialog>
  );
}
