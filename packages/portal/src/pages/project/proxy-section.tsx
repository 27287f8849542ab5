// The settings of a proxy cache project, which the API stores as project metadata.

import { Badge, Button, Checkbox, NativeSelect, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import { type ApiMetadata, type ApiProjectSummary, projectSetting } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useShownInForm } from "../../api/edits.ts";
import { touchedFields } from "../../api/merge.ts";
import { queryClient, useAction } from "../../api/queries.ts";
import { saveFields } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { useUnsavedChanges } from "../../components/leave-guard.tsx";
import { NumberField } from "../../components/number-field.tsx";
import { Section } from "../../components/page.tsx";
import { isStorageLimit, SizeInput } from "../../components/size-input.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

interface ProxyValues {
  readonly filter: string;
  readonly filterKind: string;
  /** Empty for no limit, like `connections`. */
  readonly speed: number | string;
  readonly connections: number | string;
  /** Bytes, or -1 for no limit. */
  readonly sizeLimit: number;
  readonly keepDeleted: boolean;
  readonly referrers: boolean;
}

function valuesOf(metadata: ApiMetadata): ProxyValues {
  const limit = (key: "proxy_speed_kb" | "max_upstream_conn" | "proxy_cache_size_limit") =>
    Math.max(projectSetting(metadata, key), 0) || "";
  return {
    filter: projectSetting(metadata, "proxy_cache_filter_pattern"),
    filterKind: projectSetting(metadata, "proxy_cache_filter_kind"),
    speed: limit("proxy_speed_kb"),
    connections: limit("max_upstream_conn"),
    sizeLimit: Number(limit("proxy_cache_size_limit")) || -1,
    keepDeleted: projectSetting(metadata, "proxy_cache_local_on_not_found"),
    referrers: projectSetting(metadata, "proxy_referrer_api"),
  };
}

function metadataOf(values: ProxyValues): ApiMetadata {
  return {
    proxy_cache_filter_pattern: values.filter.trim(),
    proxy_cache_filter_kind: values.filterKind,
    proxy_speed_kb: String(Number(values.speed) || -1),
    max_upstream_conn: String(Number(values.connections) || -1),
    proxy_cache_size_limit: String(values.sizeLimit),
    proxy_cache_local_on_not_found: String(values.keepDeleted),
    proxy_referrer_api: String(values.referrers),
  };
}

export function ProxySection({
  upstream,
}: {
  upstream: NonNullable<ApiProjectSummary["registry"]>;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const form = useForm({ initialValues: valuesOf(project.metadata) });
  const shown = useShownInForm(form, project, valuesOf(project.metadata));
  useUnsavedChanges(form.isDirty());
  const save = useAction(
    async (values: ProxyValues) => {
      const metadata = touchedFields(metadataOf(valuesOf(shown.metadata)), metadataOf(values));
      await saveFields("PUT /projects/:project", {
        params: { project: project.name },
        shown,
        body: { metadata },
      });
      await queryClient.invalidateQueries();
      form.resetDirty(values);
    },
    { success: common("saved"), showsError: true },
  );
  const submit = form.onSubmit((values) => {
    if (isStorageLimit(values.sizeLimit)) save.mutate(values);
  });
  const isHealthy = upstream.status === "healthy";
  return (
    <Section
      title={common("proxyCache")}
      description={
        <span className="wrap-anywhere">
          {t("proxyHint", { name: upstream.name, url: upstream.url })}
        </span>
      }
      actions={
        <Badge color={isHealthy ? "green" : "red"}>{t(isHealthy ? "healthy" : "unhealthy")}</Badge>
      }
    >
      <form onSubmit={submit}>
        <Stack>
          <SimpleGrid cols={{ base: 1, sm: 2 }} style={{ alignItems: "end" }}>
            <TextInput
              label={t("filter")}
              description={t("filterHint")}
              placeholder={t("filterEmpty")}
              maxLength={255}
              {...form.getInputProps("filter")}
            />
            <NativeSelect
              label={t("filterKind")}
              description={t("filterKindHint")}
              data={[
                { value: "doublestar", label: t("doublestar") },
                { value: "regex", label: t("regex") },
              ]}
              {...form.getInputProps("filterKind")}
            />
            {(["speed", "connections"] as const).map((field) => (
              <NumberField
                key={field}
                label={t(field)}
                description={t(`${field}Hint`)}
                placeholder={common("unlimited")}
                {...form.getInputProps(field)}
              />
            ))}
          </SimpleGrid>
          <SizeInput
            label={t("sizeLimit")}
            description={t("sizeLimitHint")}
            value={form.values.sizeLimit}
            onChange={(bytes) => form.setFieldValue("sizeLimit", bytes)}
          />
          <Checkbox
            label={t("keepDeleted")}
            {...form.getInputProps("keepDeleted", { type: "checkbox" })}
          />
          <Checkbox
            label={t("referrers")}
            {...form.getInputProps("referrers", { type: "checkbox" })}
          />
          <ErrorAlert error={save.error} />
          <Button type="submit" ml="auto" loading={save.isPending}>
            {common("save")}
          </Button>
        </Stack>
      </form>
    </Section>
  );
}
