// Selects and configures the login provider: LDAP or OIDC.

import {
  Alert,
  Button,
  Code,
  NativeSelect,
  PasswordInput,
  SimpleGrid,
  Stack,
  Switch,
  Textarea,
  TextInput,
} from "@mantine/core";
import type { ApiConfiguration } from "@sampan/registry/schema";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { NumberField } from "../../components/number-field.tsx";
import { PageHeader, Section } from "../../components/page.tsx";
import { ErrorAlert, Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { SaveSettingsForm } from "../system/save-settings-form.tsx";
import {
  changeOf,
  type FieldName,
  isProviderMode,
  isSecret,
  ldapPingOf,
  missingFields,
  sectionsOf,
  type Value,
  type Values,
  valuesOf,
} from "./fields.ts";
import { useText } from "./messages.ts";
import { OtherIssuers } from "./other-issuers.tsx";

export function AuthenticationPage(): ReactNode {
  const t = useText();
  const configuration = useJson("GET /configurations");
  return (
    <>
      <PageHeader title={t("authentication")} description={t("authenticationHint")} />
      {configuration.data !== undefined &&
        valuesOf(configuration.data).auth_mode === "oidc_auth" && <OtherIssuers />}
      <Loaded query={configuration}>{(items) => <ProviderForm items={items} />}</Loaded>
    </>
  );
}

function ProviderForm({ items }: { items: ApiConfiguration }): ReactNode {
  const t = useText();
  const { info } = useSession();
  const [edits, setEdits] = useState<Values>({});
  const saved = valuesOf(items);
  const values = { ...saved, ...edits };
  const mode = values.auth_mode;
  const change = changeOf(items, edits);
  const missing = missingFields(values);
  const related = ["auth_mode" as const, ...sectionsOf(mode).flatMap(([, names]) => names)];
  const labelOf = (field: string) =>
    related.filter((name) => name === field).map((name) => t(name))[0];
  const test = useMutation({ mutationFn: () => testConnection(values, t("oidcReached")) });
  const edit = (more: Values): void => {
    setEdits({ ...edits, ...more });
    test.reset();
  };
  return (
    <SaveSettingsForm
      items={items}
      change={change}
      related={related}
      labelOf={labelOf}
      isValid={missing.length === 0}
      onReset={() => setEdits({})}
    >
      <Section title={t("loginProvider")}>
        <Stack>
          <NativeSelect
            label={t("auth_mode")}
            description={t("auth_mode-hint")}
            data={(["db_auth", "ldap_auth", "oidc_auth"] as const).map((value) => ({
              value,
              label: t(value),
            }))}
            styles={{ wrapper: { maxWidth: 320 } }}
            value={String(mode)}
            onChange={(event) => edit({ auth_mode: event.currentTarget.value })}
          />
          {"auth_mode" in change && isProviderMode(saved.auth_mode) && (
            <Alert color="yellow">{t("switchWarning")}</Alert>
          )}
          {"self_registration" in change && (
            <Alert color="yellow">{t("registrationWarning")}</Alert>
          )}
          {mode === "oidc_auth" && (
            <Alert color="blue" className="wrap-anywhere">
              {t("redirectUri")}{" "}
              <Code>{`${info.external_url || location.origin}/c/oidc/callback`}</Code>
            </Alert>
          )}
        </Stack>
      </Section>
      {sectionsOf(mode).map(([section, names], index) => (
        <Section key={section} title={t(section)}>
          <Stack align="stretch">
            <SimpleGrid cols={{ base: 1, md: 2 }}>
              {names.map((name) => (
                <Field
                  key={name}
                  name={name}
                  isMissing={missing.includes(name)}
                  value={values[name] ?? ""}
                  onChange={(value) => edit({ [name]: value })}
                />
              ))}
            </SimpleGrid>
            {index === 0 && (
              <>
                <Button
                  variant="default"
                  style={{ alignSelf: "start" }}
                  loading={test.isPending}
                  onClick={() => test.mutate()}
                >
                  {t("testConnection")}
                </Button>
                <ErrorAlert error={test.error} />
                {test.isSuccess && (
                  <Alert color="green" className="wrap-anywhere">
                    {test.data}
                  </Alert>
                )}
              </>
            )}
          </Stack>
        </Section>
      ))}
    </SaveSettingsForm>
  );
}

/** Tests the values in the form without saving them. Returns the message to show, or throws. */
async function testConnection(values: Values, oidcReached: string): Promise<string> {
  if (values.auth_mode === "oidc_auth") {
    const body = {
      url: String(values.oidc_endpoint).trim(),
      verify_cert: values.oidc_verify_cert !== false,
    };
    await send("POST /system/oidc/ping", { body });
    return oidcReached;
  }
  const { success, message = "" } = await send("POST /ldap/ping", { body: ldapPingOf(values) });
  if (!success) throw new Error(message);
  return message;
}

const examples: Partial<Record<FieldName, string>> = {
  ldap_url: "ldaps://ldap.example.com",
  ldap_search_dn: "cn=registry,dc=example,dc=com",
  ldap_base_dn: "ou=people,dc=example,dc=com",
  ldap_filter: "(objectClass=person)",
  ldap_group_base_dn: "ou=groups,dc=example,dc=com",
  ldap_group_search_filter: "(objectClass=groupOfNames)",
  ldap_group_admin_dn: "cn=admins,ou=groups,dc=example,dc=com",
  oidc_endpoint: "https://login.example.com/realms/staff",
  oidc_scope: "openid,profile,email,offline_access",
};

interface FieldProps {
  readonly name: FieldName;
  readonly value: Value;
  readonly isMissing: boolean;
  readonly onChange: (value: Value) => void;
}

function Field({ name, value, isMissing, onChange }: FieldProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const described = {
    label: t(name),
    description: t(`${name}-hint`),
    error: isMissing && common("required"),
  };
  if (typeof value === "boolean") {
    return (
      <Switch
        {...described}
        checked={value}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
    );
  }
  if (name === "ldap_timeout") {
    return <NumberField {...described} value={value} onChange={onChange} />;
  }
  const input = {
    ...described,
    value: String(value),
    onChange: (event: { currentTarget: { value: string } }) => onChange(event.currentTarget.value),
  };
  if (name === "ldap_scope" || name === "ldap_group_search_scope") {
    const scopes = (["base", "oneLevel", "subtree"] as const).map((scope, index) => ({
      value: String(index),
      label: t(scope),
    }));
    return <NativeSelect {...input} data={scopes} />;
  }
  if (isSecret(name))
    return <PasswordInput {...input} autoComplete="new-password" maxLength={1024} />;
  const text = {
    ...input,
    placeholder: examples[name],
    autoComplete: "off",
    autoCapitalize: "none",
    spellCheck: false,
    maxLength: 2048,
  };
  // A one-line field would join the servers of a list that has one on each line.
  return name === "ldap_url" ? <Textarea {...text} rows={2} /> : <TextInput {...text} />;
}
