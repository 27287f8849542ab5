// The form of the system settings, in groups, with one button that saves all changes.

import {
  Checkbox,
  NativeSelect,
  SimpleGrid,
  Stack,
  Switch,
  Text,
  Textarea,
  TextInput,
} from "@mantine/core";
import type { ApiConfiguration } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useSession } from "../../api/session.ts";
import { NumberField } from "../../components/number-field.tsx";
import { Section } from "../../components/page.tsx";
import { isStorageLimit, SizeInput } from "../../components/size-input.tsx";
import { type BannerMessage, bannerColors } from "./banner-message.ts";
import { SaveSettingsForm } from "./save-settings-form.tsx";
import { useText } from "./settings-messages.ts";
import {
  changeOf,
  type durations,
  invalidSettings,
  type Settings,
  settingsOf,
} from "./settings-values.ts";
import { TimeInput } from "./time-input.tsx";

export function SettingsForm({ items }: { items: ApiConfiguration }): ReactNode {
  const t = useText();
  const hasNoAuth = useSession().info.sampan_auth === "none";
  const [edits, setEdits] = useState<Partial<Settings>>({});
  const saved = settingsOf(items);
  const values = { ...saved, ...edits };
  const edit = (more: Partial<Settings>): void => setEdits({ ...edits, ...more });
  const change = changeOf(saved, edits);
  const invalid = invalidSettings(values);
  const isValid = invalid.length === 0 && isStorageLimit(values.storage_per_project);

  const described = (name: Exclude<keyof Settings, "banner_message">) => ({
    label: t(name),
    description: t(`${name}-hint`),
  });
  const duration = (name: (typeof durations)[number], unit: "minutes" | "days"): ReactNode => (
    <NumberField
      {...described(name)}
      rightSection={
        <Text size="sm" c="dimmed">
          {t(unit)}
        </Text>
      }
      rightSectionWidth={72}
      styles={narrow}
      value={values[name]}
      error={invalid.includes(name) ? t("atLeastOne") : null}
      onChange={(value) => edit({ [name]: value })}
    />
  );
  const restriction = (name: `${"project_creation" | "public_project"}_restriction`): ReactNode => (
    <NativeSelect
      {...described(name)}
      data={(["everyone", "adminonly"] as const).map((value) => ({ value, label: t(value) }))}
      styles={narrow}
      value={values[name]}
      onChange={(event) => edit({ [name]: event.currentTarget.value })}
    />
  );
  const toggle = (
    name: "self_registration" | "anonymous_access" | "read_only",
    disabled = false,
  ): ReactNode => (
    <Switch
      {...described(name)}
      disabled={disabled}
      checked={values[name]}
      onChange={(event) => edit({ [name]: event.currentTarget.checked })}
    />
  );
  return (
    <SaveSettingsForm
      items={items}
      labelOf={(name) =>
        t(name === "banner_message" ? "banner" : (name as Parameters<typeof described>[0]))
      }
      change={change}
      isValid={isValid}
      onReset={() => setEdits({})}
    >
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        <Section title={t("authentication")}>
          <Stack>
            <NativeSelect
              {...described("second_factor_required")}
              data={(["none", "admins", "all"] as const).map((value) => ({
                value,
                label: t(`factor-${value}`),
              }))}
              styles={narrow}
              value={values.second_factor_required}
              onChange={(event) => edit({ second_factor_required: event.currentTarget.value })}
            />
            {duration("session_timeout", "minutes")}
            {duration("token_expiration", "minutes")}
            {toggle("self_registration", (items["auth_mode"]?.value ?? "db_auth") !== "db_auth")}
          </Stack>
        </Section>
        <Section title={t("projects")}>
          <Stack>
            {toggle("anonymous_access")}
            {restriction("project_creation_restriction")}
            {restriction("public_project_restriction")}
            <SizeInput
              {...described("storage_per_project")}
              value={values.storage_per_project}
              onChange={(bytes) => edit({ storage_per_project: bytes })}
            />
            <TextInput
              {...described("host_aliases")}
              placeholder="old.example.com, eu.example.com:8443"
              maxLength={2_048}
              value={values.host_aliases}
              onChange={(event) => edit({ host_aliases: event.currentTarget.value })}
            />
          </Stack>
        </Section>
        <Section title={t("robots")}>
          <Stack>
            {duration("robot_token_duration", "days")}
            <TextInput
              {...described("robot_name_prefix")}
              maxLength={32}
              styles={narrow}
              value={values.robot_name_prefix}
              error={invalid.includes("robot_name_prefix") ? t("invalidPrefix") : null}
              onChange={(event) => edit({ robot_name_prefix: event.currentTarget.value })}
            />
          </Stack>
        </Section>
        <Section title={t("maintenance")} description={hasNoAuth && t("needsAuthentication")}>
          {toggle("read_only", hasNoAuth && !saved.read_only)}
        </Section>
      </SimpleGrid>
      <BannerSection
        value={values.banner_message}
        endsTooEarly={invalid.includes("banner_message")}
        onChange={(banner) => edit({ banner_message: banner })}
      />
    </SaveSettingsForm>
  );
}

const narrow = { wrapper: { maxWidth: 320 } };

interface BannerSectionProps {
  readonly value: BannerMessage;
  readonly endsTooEarly: boolean;
  readonly onChange: (value: BannerMessage) => void;
}

function BannerSection({ value, endsTooEarly, onChange }: BannerSectionProps): ReactNode {
  const t = useText();
  const edit = (more: Partial<BannerMessage>): void => onChange({ ...value, ...more });
  const types = Object.keys(bannerColors) as BannerMessage["type"][];
  const disabled = value.message.trim() === "";
  return (
    <Section title={t("banner")} description={t("bannerHint")}>
      <Stack>
        <Textarea
          label={t("message")}
          rows={2}
          maxLength={2_000}
          value={value.message}
          onChange={(event) => edit({ message: event.currentTarget.value })}
        />
        <SimpleGrid cols={{ base: 1, sm: 3 }}>
          <NativeSelect
            label={t("bannerType")}
            disabled={disabled}
            data={types.map((type) => ({ value: type, label: t(type) }))}
            value={value.type}
            onChange={(event) => edit({ type: event.currentTarget.value as BannerMessage["type"] })}
          />
          <TimeInput
            label={t("showFrom")}
            disabled={disabled}
            value={value.fromDate}
            onChange={(fromDate) => edit({ fromDate })}
          />
          <TimeInput
            label={t("showUntil")}
            disabled={disabled && !endsTooEarly}
            value={value.toDate}
            error={endsTooEarly ? t("endsTooEarly") : null}
            onChange={(toDate) => edit({ toDate })}
          />
        </SimpleGrid>
        <Checkbox
          label={t("closable")}
          disabled={disabled}
          checked={value.closable}
          onChange={(event) => edit({ closable: event.currentTarget.checked })}
        />
      </Stack>
    </Section>
  );
}
