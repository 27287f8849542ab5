// Shows that a replicated project follows the rules of its sources, and makes it follow them again.

import { Alert, Button, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { send } from "../../../api/client.ts";
import { useAction, useJson } from "../../../api/queries.ts";
import { ifUnchanged } from "../../../api/records.ts";
import { useProject } from "../../../api/session.ts";
import { useFormats } from "../../../components/values.tsx";
import { usePolicyText } from "../policy-messages.ts";
import { partLabel } from "./part-label.ts";

export function Following(): ReactNode {
  const t = usePolicyText();
  const format = useFormats();
  const { project, can } = useProject();
  const params = { project: project.name };
  const { data } = useJson("GET /projects/:project/following", { params });
  const follow = useAction(() =>
    ifUnchanged("GET /projects/:project/following", { params, shown: data }, (headers) =>
      send("PUT /projects/:project/following", { params, body: {}, headers }),
    ),
  );
  if (!data?.follows) return null;
  const sources = data.sources
    .map(({ project_name, through, confirmed_time: time }) => {
      const when = time === undefined ? "" : `, ${format.dateTime(new Date(time))}`;
      return `${project_name} (${through}${when})`;
    })
    .join(", ");
  const parts = data.own.map((part) => partLabel(part, t)).join(", ");
  return (
    <Alert role="note" color="gray">
      <Stack gap="xs" align="flex-start">
        <Text size="sm">{sources === "" ? t("followsNext") : t("follows", { sources })}</Text>
        {data.own.length > 0 && <Text size="sm">{t("followsExcept", { parts })}</Text>}
        {data.own.length > 0 && can("project:update") && (
          <Button variant="default" loading={follow.isPending} onClick={() => follow.mutate()}>
            {t("followAgain")}
          </Button>
        )}
      </Stack>
    </Alert>
  );
}
