// Adds one vulnerability to an allowlist, with a reason and an expiry.

import { Alert, Checkbox, Radio, Stack, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import {
  allowlistChangeOf,
  allowlistReasonCharsMax,
  isEnforced,
  projectSetting,
} from "@sampan/registry/schema";
import { type ReactNode, useRef } from "react";
import { useJson } from "../../../api/queries.ts";
import { useProject, useSession } from "../../../api/session.ts";
import { FormDialog } from "../../../components/dialogs.tsx";
import { ErrorAlert } from "../../../components/states.tsx";
import { useFormats } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useArtifactText } from "../artifact-messages.ts";
import { usePolicyText } from "../policy-messages.ts";
import { dayOf, endOfDay, entriesInForce, hasExpired } from "./allowlist-input.ts";
import { useAllowlistText } from "./allowlist-messages.ts";
import {
  changeProjectAllowlist,
  changeSystemAllowlist,
  usesSystemAllowlist,
} from "./allowlist-requests.ts";

const defaultLifeS = 30 * 86_400;

export function AllowFindingDialog({
  id,
  onClose,
}: {
  id: string;
  onClose: () => void;
}): ReactNode {
  const t = useAllowlistText();
  const artifactText = useArtifactText();
  const policyText = usePolicyText();
  const common = useCommonText();
  const { dateTime } = useFormats();
  const { isAdmin } = useSession();
  const { project } = useProject();
  const usesSystem = usesSystemAllowlist(project);
  const { minimums } = project;
  const needsSystem =
    isEnforced(minimums, "prevent_vul") &&
    projectSetting(minimums?.metadata, "reuse_sys_cve_allowlist");
  const system = useJson("GET /system/CVEAllowlist", { enabled: usesSystem || isAdmin });
  const dateInput = useRef<HTMLInputElement>(null);
  const form = useForm({
    initialValues: {
      scope: needsSystem && isAdmin ? "system" : "project",
      copies: false,
      reason: "",
      day: dayOf(Date.now() / 1000 + defaultLifeS),
    },
    validate: {
      reason: (reason) => (reason.trim() === "" ? common("required") : null),
      // A partly typed date has an empty value, which would mean no expiry.
      day: (day) =>
        dateInput.current?.validity.valid && !hasExpired(endOfDay(day))
          ? null
          : policyText("invalidDate"),
    },
  });
  const { scope, copies, reason, day } = form.values;
  const switches = usesSystem && scope === "project";
  const own = entriesInForce(project.cve_allowlist ?? {}).map((entry) => entry.id);
  const inherited = entriesInForce(system.data ?? {}).filter((entry) => !own.includes(entry.id));
  const listEndS = (scope === "system" ? system.data : project.cve_allowlist)?.expires_at ?? null;
  const submit = async (): Promise<unknown> => {
    const entry = { id, reason, expiresS: endOfDay(day) };
    const body = allowlistChangeOf([], [...(switches && copies ? inherited : []), entry]);
    return scope === "system"
      ? changeSystemAllowlist(system.data, body)
      : changeProjectAllowlist(project, body);
  };
  return (
    <FormDialog
      title={artifactText("allowlistFinding", { id })}
      submitLabel={t("allow")}
      success={common("saved")}
      isDisabled={hasExpired(listEndS) || (usesSystem && !system.isSuccess)}
      validate={() => !form.validate().hasErrors}
      submit={submit}
      onClose={onClose}
    >
      <TextInput
        data-autofocus
        label={t("reason")}
        description={t("reasonHint")}
        maxLength={allowlistReasonCharsMax}
        {...form.getInputProps("reason")}
      />
      <TextInput
        ref={dateInput}
        type="date"
        max="9999-12-30"
        label={t("expires")}
        description={t("entryExpiryHint")}
        {...form.getInputProps("day")}
      />
      <Radio.Group label={t("scope")} {...form.getInputProps("scope")}>
        <Stack gap="xs" mt={6}>
          <Radio value="project" label={t("scopeProject", { project: project.name })} />
          {isAdmin && (usesSystem || needsSystem) && (
            <Radio value="system" label={t("scopeSystem")} />
          )}
        </Stack>
      </Radio.Group>
      {needsSystem && scope === "project" && <Alert color="yellow">{t("needsSystem")}</Alert>}
      {switches && (
        <Alert role="note" color="yellow">
          {t("switches")}
          {own.length > 0 && (
            <Text inherit lineClamp={4}>
              {t("revives", { ids: own.join(", ") })}
            </Text>
          )}
          {inherited.length > 0 && (
            <Checkbox
              mt="xs"
              label={t("copySystem", { number: inherited.length })}
              {...form.getInputProps("copies", { type: "checkbox" })}
            />
          )}
        </Alert>
      )}
      {listEndS !== null && listEndS < (endOfDay(day) ?? Date.UTC(10_000) / 1000) && (
        <Alert color="yellow">
          {t(hasExpired(listEndS) ? "listEnded" : "listEnds", {
            time: dateTime(new Date(listEndS * 1000)),
          })}
        </Alert>
      )}
      <ErrorAlert error={system.error} />
    </FormDialog>
  );
}
