// Scan settings and pull policies. For a project, only the settings that the user changed are sent, so
// another administrator's change to a different setting is not overwritten.

import {
  Alert,
  Box,
  Button,
  Group,
  NativeSelect,
  Paper,
  SimpleGrid,
  Stack,
  Switch,
  Text,
  TextInput,
} from "@mantine/core";
import { ownerOf } from "@sampan/registry/api";
import {
  type ApiSystemPolicy,
  initialPolicySettings,
  isEnforced,
  type PolicySetting,
  type ProjectSettingValue,
  projectSettings,
  type SystemPolicyName,
} from "@sampan/registry/schema";
import { TriangleAlert } from "lucide-react";
import { type ReactNode, use, useState } from "react";
import { usePage } from "../../../api/queries.ts";
import { ProjectContext } from "../../../api/session.ts";
import { useUnsavedChanges } from "../../../components/leave-guard.tsx";
import { NumberField } from "../../../components/number-field.tsx";
import { Section } from "../../../components/page.tsx";
import { ErrorAlert } from "../../../components/states.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { ExportButton } from "../findings/export-dialog.tsx";
import { usePolicyText } from "../policy-messages.ts";
import { useWithdrawnHint } from "../signing/withdrawn-hint.ts";
import { useSavePolicy } from "./policy-requests.ts";
import { ScannerChoice } from "./scanner-choice.tsx";

type Flag = {
  [Key in PolicySetting]: ProjectSettingValue<Key> extends boolean ? Key : never;
}[PolicySetting];
type Setting = PolicySetting | "scanner";

const graceHoursMax = projectSettings.prevent_vul_grace_hours.max;

export interface PolicyFormProps {
  /** Outside a project, the form edits the system's defaults or minimums. */
  readonly system?: { readonly name: SystemPolicyName; readonly policy: ApiSystemPolicy };
}

export function PolicyForm({ system }: PolicyFormProps): ReactNode {
  const t = usePolicyText();
  const common = useCommonText();
  const { project, can = () => true } = use(ProjectContext) ?? {};
  const { route, params } = ownerOf(project?.name);
  const path =
    project || !system ? "/projects/:project" : (`/system/policies/${system.name}` as const);
  const isReadOnly = !can("project:update");
  const [changes, setChanges] = useState<Partial<Record<Setting, string>>>({});
  useUnsavedChanges(Object.keys(changes).length > 0);
  const saved: Partial<Record<string, string>> = {
    ...initialPolicySettings,
    ...(project ? project.metadata : system?.policy.metadata),
  };
  const stored = (name: Setting): string => saved[name] ?? "false";
  const get = (name: Setting): string => changes[name] ?? stored(name);
  const isOn = (name: Flag): boolean => get(name) === "true";
  const set = (name: Setting, value: string): void => {
    const { [name]: _previous, ...others } = changes;
    setChanges(value === stored(name) ? others : { ...others, [name]: value });
  };
  const save = useSavePolicy({ path, saved, changes, setChanges });
  const toggle = (name: Flag, description?: string): ReactNode => {
    const isRequired = isEnforced(project?.minimums, name);
    // A project can turn on a vulnerability policy of its own, to be stricter than the minimum.
    const isLocked = isRequired && (name !== "prevent_vul" || stored(name) === "true");
    return (
      <Switch
        label={t(name)}
        description={isRequired ? t(isLocked ? "required" : "minimumBlocks") : description}
        checked={isLocked || isOn(name)}
        disabled={isLocked || isReadOnly}
        onChange={(event) => set(name, String(event.currentTarget.checked))}
      />
    );
  };
  const isMinimum = system?.name === "minimums";
  const scansOnPush = isOn("auto_scan") || isEnforced(project?.minimums, "auto_scan");
  const needsSignature = isOn("enable_content_trust_cosign") || isOn("enable_content_trust");
  const signers = usePage(`GET ${route}/signers`, {
    params,
    query: { page_size: 1 },
    enabled: needsSignature && can("member:list"),
  });
  const withdrawnHint = useWithdrawnHint(project?.name, signers.data?.total === 0);
  const graceHours = Number(get("prevent_vul_grace_hours"));
  const passesUnrated =
    isOn("prevent_vul") && get("severity") !== "none" && get("prevent_vul_unrated") === "allow";
  const wantsCoverage = !isOn("prevent_vul_allow_not_covered");
  const thresholds = (["Low", "Medium", "High", "Critical"] as const).map((name) => ({
    value: name.toLowerCase(),
    label: common(name),
  }));

  return (
    <Stack gap="lg">
      <SimpleGrid cols={{ base: 1, md: 2 }} spacing="lg">
        <Section
          title={t("scanning")}
          description={t("scanningHint")}
          actions={project && can("export-cve:create") && <ExportButton project={project.name} />}
        >
          <Stack>
            {toggle("auto_scan")}
            {toggle("auto_sbom_generation")}
            {project && can("scanner:read") && (
              <ScannerChoice value={changes.scanner} onChange={(uuid) => set("scanner", uuid)} />
            )}
          </Stack>
        </Section>
        <Section title={t("signatureGate")} description={t("signatureGateHint")}>
          <Stack>
            {toggle("enable_content_trust_cosign")}
            {toggle("enable_content_trust")}
            {needsSignature && toggle("content_trust_audit_only", t("auditOnlyHint"))}
            {needsSignature && (
              <TextInput
                label={t("content_trust_excluded_repositories")}
                description={t("excludedRepositoriesHint")}
                placeholder="**/cache"
                value={get("content_trust_excluded_repositories")}
                disabled={isReadOnly}
                onChange={(event) =>
                  set("content_trust_excluded_repositories", event.currentTarget.value)
                }
              />
            )}
            {needsSignature && signers.data?.total === 0 && (
              <Warning text={withdrawnHint ?? t("noSignersWarning")} />
            )}
          </Stack>
        </Section>
      </SimpleGrid>
      <Section title={t("vulnerabilityGate")} description={t("vulnerabilityGateHint")}>
        <SimpleGrid cols={{ base: 1, md: 2 }} spacing={60} verticalSpacing="md">
          <Stack>
            {toggle("prevent_vul")}
            {isOn("prevent_vul") && !scansOnPush && <Warning text={t("noAutoScan")} />}
            <NativeSelect
              label={t("threshold")}
              data={[{ value: "none", label: t("anySeverity") }, ...thresholds]}
              value={get("severity")}
              disabled={isReadOnly}
              onChange={(event) => set("severity", event.currentTarget.value)}
            />
            <NativeSelect
              label={t("unrated")}
              description={get("prevent_vul_unrated") === "auto" && t("unratedOthers")}
              data={[
                { value: "auto", label: t("unratedAuto") },
                { value: "block", label: t("unratedBlock") },
                { value: "allow", label: t("unratedAllow") },
              ]}
              value={get("prevent_vul_unrated")}
              disabled={isReadOnly}
              onChange={(event) => set("prevent_vul_unrated", event.currentTarget.value)}
            />
            {passesUnrated && <Warning text={t("unratedWarning")} />}
            <GraceInput
              hours={graceHours}
              disabled={isReadOnly}
              onChange={(hours) => set("prevent_vul_grace_hours", String(hours))}
            />
          </Stack>
          <Stack>
            {toggle("prevent_vul_fixable_only")}
            {toggle("prevent_vul_kernel_headers", t("kernelHeadersHint"))}
            {toggle("prevent_vul_vex")}
            {system &&
              toggle("reuse_sys_cve_allowlist", isMinimum ? t("systemListOnly") : undefined)}
            {toggle("prevent_vul_allow_not_covered", t("allowNotCoveredHint"))}
            {wantsCoverage && toggle("prevent_vul_strict_coverage", t("strictCoverageHint"))}
            {wantsCoverage && isOn("prevent_vul") && !isOn("prevent_vul_strict_coverage") && (
              <Warning text={t("lenientWarning")} />
            )}
            {toggle("prevent_vul_audit_only", t("auditOnlyHint"))}
          </Stack>
        </SimpleGrid>
      </Section>
      {Object.keys(changes).length > 0 && (
        <Paper
          withBorder
          shadow="md"
          px="lg"
          py="sm"
          pos="sticky"
          bottom="calc(var(--app-shell-footer-offset) + 16px)"
          style={{ zIndex: 10 }}
        >
          {save.error && (
            <Box mb="sm">
              <ErrorAlert error={save.error} />
            </Box>
          )}
          <Group justify="space-between">
            <Text size="sm" fw={500} role="status">
              {t("unsaved")}
            </Text>
            <Group gap="xs">
              <Button
                variant="default"
                onClick={() => {
                  setChanges({});
                  save.reset();
                }}
              >
                {t("discard")}
              </Button>
              <Button
                loading={save.isPending}
                disabled={Number.isNaN(graceHours) || graceHours > graceHoursMax}
                onClick={() => save.mutate()}
              >
                {common("save")}
              </Button>
            </Group>
          </Group>
        </Paper>
      )}
    </Stack>
  );
}

function Warning({ text }: { text: string }): ReactNode {
  return (
    <Alert color="yellow" p="sm" icon={<TriangleAlert size={16} />}>
      {text}
    </Alert>
  );
}

interface GraceInputProps {
  readonly hours: number;
  readonly disabled: boolean;
  readonly onChange: (hours: number) => void;
}

function GraceInput({ hours, disabled, onChange }: GraceInputProps): ReactNode {
  const t = usePolicyText();
  const [prefersDays, setPrefersDays] = useState(hours % 24 === 0);
  const unitHours = prefersDays && (hours % 24 === 0 || Number.isNaN(hours)) ? 24 : 1;
  const amount = hours / unitHours;
  const change = (nextAmount: number, nextUnitHours: number): void => {
    setPrefersDays(nextUnitHours === 24);
    onChange(nextAmount * nextUnitHours);
  };
  return (
    <NumberField
      label={t("grace")}
      description={t("graceHint")}
      placeholder="0"
      value={amount === 0 ? "" : amount}
      disabled={disabled}
      error={hours > graceHoursMax && t("graceInvalid")}
      onChange={(value) => change(Number(value), unitHours)}
      inputContainer={(input) => (
        <Group gap="xs" align="flex-end" grow>
          {input}
          <NativeSelect
            aria-label={t("graceUnit")}
            data={[
              { value: "24", label: t("days") },
              { value: "1", label: t("hours") },
            ]}
            value={unitHours}
            disabled={disabled}
            onChange={(event) => change(amount, Number(event.currentTarget.value))}
          />
        </Group>
      )}
    />
  );
}
