// The settings of a mirror and of a virtual project, which only system administrators change.

import { Button, Checkbox, Fieldset, Stack, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import type { ApiProject } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useShownInForm } from "../../api/edits.ts";
import { touchedFields } from "../../api/merge.ts";
import { queryClient, useAction } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useProject, useSession } from "../../api/session.ts";
import { useUnsavedChanges } from "../../components/leave-guard.tsx";
import { Section } from "../../components/page.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { MembersInput } from "./members-input.tsx";
import { useText } from "./messages.ts";

function routingOf({ mirror = false, mirror_host = "", virtual_members = [] }: ApiProject) {
  return { mirror, mirror_host, virtual_members };
}

function useRoutingForm() {
  const saved = routingOf(useProject().project);
  const form = useForm({ initialValues: saved });
  useUnsavedChanges(form.isDirty());
  return { form, shown: useShownInForm(form, saved, saved) };
}

export function MirrorSection(): ReactNode {
  const t = useText();
  const routing = useRoutingForm();
  const { form } = routing;
  const { mirror } = form.values;
  return (
    <RoutingForm title={t("mirror")} hint={t("mirrorHint")} {...routing}>
      <Checkbox
        label={t("mirrorOn")}
        description={t("mirrorWarning")}
        {...form.getInputProps("mirror", { type: "checkbox" })}
      />
      {mirror && (
        <TextInput
          label={t("mirrorHost")}
          placeholder={t("mirrorHostEmpty")}
          autoCapitalize="none"
          maxLength={255}
          {...form.getInputProps("mirror_host")}
        />
      )}
    </RoutingForm>
  );
}

export function VirtualSection(): ReactNode {
  const t = useText();
  const routing = useRoutingForm();
  const { values, setFieldValue } = routing.form;
  return (
    <RoutingForm title={t("served")} hint={t("servedHint")} {...routing}>
      <MembersInput
        value={values.virtual_members}
        onChange={(members) => setFieldValue("virtual_members", members)}
      />
    </RoutingForm>
  );
}

interface FormProps extends ReturnType<typeof useRoutingForm> {
  readonly title: string;
  readonly hint: string;
  readonly children: ReactNode;
}

function RoutingForm({ title, hint, form, shown, children }: FormProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { isAdmin } = useSession();
  const params = { project: useProject().project.name };
  const save = useAction(
    async () => {
      const { values } = form;
      const body = touchedFields(shown, { ...values, mirror_host: values.mirror_host.trim() });
      await ifUnchanged(
        "GET /projects/:project",
        { params, shown, part: routingOf, isEdit: true },
        (headers, current) =>
          send("PUT /projects/:project", {
            params,
            body: body.virtual_members ? body : { ...current, virtual_members: undefined, ...body },
            headers,
          }),
      );
      await queryClient.invalidateQueries();
      form.resetDirty(values);
    },
    { success: common("saved"), showsError: true },
  );
  return (
    <Section title={title} description={hint}>
      <form
        aria-label={title}
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Fieldset variant="unstyled" disabled={!isAdmin}>
          <Stack>
            {children}
            <ErrorAlert error={save.error} />
            {isAdmin ? (
              <Button type="submit" ml="auto" loading={save.isPending}>
                {common("save")}
              </Button>
            ) : (
              <Text size="sm">{t("routingAdminOnly")}</Text>
            )}
          </Stack>
        </Fieldset>
      </form>
    </Section>
  );
}
