// The settings of a mirror and of a virtual project, which only system administrators change.

import { Button, Checkbox, Fieldset, Stack, Text, TextInput } from "@mantine/core";
import type { ApiProjectUpdate } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useAction } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { Section } from "../../components/page.tsx";
import { ErrorAlert } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { MembersInput } from "./members-input.tsx";
import { useText } from "./messages.ts";

export function MirrorSection(): ReactNode {
  const t = useText();
  const { project } = useProject();
  const [mirror, setMirror] = useState(project.mirror === true);
  const [host, setHost] = useState(project.mirror_host ?? "");
  return (
    <RoutingForm
      title={t("mirror")}
      hint={t("mirrorHint")}
      body={{ mirror, mirror_host: host.trim() }}
    >
      <Checkbox
        label={t("mirrorOn")}
        description={t("mirrorWarning")}
        checked={mirror}
        onChange={({ target }) => setMirror(target.checked)}
      />
      {mirror && (
        <TextInput
          label={t("mirrorHost")}
          placeholder={t("mirrorHostEmpty")}
          autoCapitalize="none"
          maxLength={255}
          value={host}
          onChange={({ target }) => setHost(target.value)}
        />
      )}
    </RoutingForm>
  );
}

export function VirtualSection(): ReactNode {
  const t = useText();
  const [members, setMembers] = useState(useProject().project.virtual_members ?? []);
  return (
    <RoutingForm title={t("served")} hint={t("servedHint")} body={{ virtual_members: members }}>
      <MembersInput value={members} onChange={setMembers} />
    </RoutingForm>
  );
}

interface FormProps {
  readonly title: string;
  readonly hint: string;
  readonly body: ApiProjectUpdate;
  readonly children: ReactNode;
}

function RoutingForm({ title, hint, body, children }: FormProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { isAdmin } = useSession();
  const { name } = useProject().project;
  const save = useAction(
    (body: ApiProjectUpdate) => send("PUT /projects/:project", { params: { project: name }, body }),
    { success: common("saved"), showsError: true },
  );
  return (
    <Section title={title} description={hint}>
      <form
        aria-label={title}
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate(body);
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
