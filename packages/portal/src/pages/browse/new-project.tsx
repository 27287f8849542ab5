// Creates a project. Administrators can also set its quota, or make it a proxy cache or virtual.

import { Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import {
  type ApiProjectRequest,
  type Visibility,
  visibilityMetadata,
} from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { ApiError, send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { useAllowedVisibilities } from "../../api/visibility.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { isStorageLimit, SizeInput } from "../../components/size-input.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { projectLink } from "../../links.ts";
import { MembersInput } from "../project/members-input.tsx";
import { useText } from "./messages.ts";

/** One component of a repository name in the OCI distribution specification. */
const nameForm = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*$/;

export function NewProjectDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const navigate = useNavigate();
  const { isAdmin, registryHost } = useSession();
  const defaults = useJson("GET /configurations", { enabled: isAdmin });
  const registries = useJson("GET /registries", {
    query: { page_size: -1, sort: "name" },
    enabled: isAdmin,
  });
  // Null until the user changes it, so that the registry applies its default.
  const [quota, setQuota] = useState<number | null>(null);
  const form = useForm({
    initialValues: {
      name: "",
      visibility: "private" as Visibility,
      registry: "",
      isVirtual: false,
      members: [] as string[],
    },
    validate: {
      members: (members, { isVirtual }) =>
        isVirtual && members.length === 0 ? common("required") : null,
      name: (typed) => {
        if (typed.trim() === "") return common("required");
        return nameForm.test(typed.trim()) ? null : t("nameInvalid");
      },
    },
  });
  const name = form.values.name.trim();
  const create = async (): Promise<void> => {
    const body: ApiProjectRequest = {
      project_name: name,
      metadata: visibilityMetadata(form.values.visibility),
      ...(form.values.isVirtual
        ? { virtual_members: form.values.members }
        : { storage_limit: quota, registry_id: Number(form.values.registry) || null }),
    };
    await send("POST /projects", { body }).catch((error: unknown) => {
      const isTaken = error instanceof ApiError && error.status === 409;
      throw isTaken ? new Error(t("nameTaken", { name })) : error;
    });
  };
  const example = `${registryHost}/${nameForm.test(name) ? name : "my-team"}/app:1.0`;
  return (
    <FormDialog
      title={t("newProject")}
      submitLabel={common("create")}
      validate={() => !form.validate().hasErrors && isStorageLimit(quota ?? -1)}
      submit={create}
      success={t("projectCreated")}
      onDone={() => void navigate(projectLink(name))}
      onClose={onClose}
    >
      <TextInput
        label={common("name")}
        description={t("nameRule", { example })}
        className="wrap-anywhere"
        data-autofocus
        autoCapitalize="none"
        autoComplete="off"
        maxLength={255}
        {...form.getInputProps("name")}
      />
      <VisibilitySelect
        value={form.values.visibility}
        onChange={(visibility) => form.setFieldValue("visibility", visibility)}
      />
      {isAdmin && (
        <Checkbox
          label={common("virtual")}
          description={t("virtualHint")}
          {...form.getInputProps("isVirtual", { type: "checkbox" })}
        />
      )}
      {form.values.isVirtual && (
        <MembersInput
          value={form.values.members}
          error={form.errors["members"]}
          onChange={(members) => form.setFieldValue("members", members)}
        />
      )}
      {isAdmin && !form.values.isVirtual && (
        <>
          <SizeInput
            label={t("quota")}
            value={quota ?? Number(defaults.data?.["storage_per_project"]?.value ?? -1)}
            onChange={setQuota}
          />
          <NativeSelect
            label={t("upstream")}
            description={t(registries.data?.length === 0 ? "noRegistries" : "upstreamHint")}
            data={[
              { value: "", label: t("noUpstream") },
              ...(registries.data ?? []).map((registry) => ({
                value: String(registry.id),
                label: `${registry.name} (${registry.url})`,
              })),
            ]}
            {...form.getInputProps("registry")}
          />
          <ErrorAlert error={registries.error ?? defaults.error} />
        </>
      )}
    </FormDialog>
  );
}

interface VisibilitySelectProps {
  readonly value: Visibility;
  readonly onChange: (value: Visibility) => void;
}

function VisibilitySelect({ value, onChange }: VisibilitySelectProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const allowed = useAllowedVisibilities();
  const needsLogin = useSession().info.sampan_anonymous_access === false;
  return (
    <NativeSelect
      label={t("visibility")}
      description={
        value === "public" && needsLogin ? common("anonymousAccessOff") : t(`${value}Hint`)
      }
      data={allowed.map((each) => ({ value: each, label: common(each) }))}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value as Visibility)}
    />
  );
}
