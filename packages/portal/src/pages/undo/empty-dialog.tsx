// Asks before it empties a project's recycle bin. Entries that arrive after the question stay.

import { trashMarkHeader } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { request, send } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { Loaded } from "../../components/states.tsx";
import { InUseDialog } from "./in-use.tsx";
import { useText } from "./messages.ts";
import { reportPurge } from "./outcomes.tsx";

export function EmptyDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const t = useText();
  const params = { project: useProject().project.name };
  const shown = useQuery({
    queryKey: [keyOf("GET /projects/:project/trash", params), "mark"],
    // Only a failed attempt reloads it, so the number does not change just before a click.
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
    async queryFn({ signal }) {
      const query = { purge: true, page_size: 1 };
      const { headers } = await request("GET /projects/:project/trash", { params, query, signal });
      return { count: Number(headers.get("X-Total-Count")), mark: headers.get(trashMarkHeader) };
    },
  });
  const query = { all: true, mark: shown.data?.mark };
  return (
    <InUseDialog
      findInUse={() => [send("GET /projects/:project/trash/in-use", { params })]}
      scope={query.mark ?? ""}
      title={t("emptyBin")}
      submitLabel={t("purge")}
      isDisabled={shown.data === undefined}
      submit={() => send("DELETE /projects/:project/trash", { params, query }).then(reportPurge)}
      onClose={onClose}
    >
      <Loaded query={shown}>
        {({ count }) => `${t("emptyWarning", { name: params.project, count })} ${t("cannotUndo")}`}
      </Loaded>
    </InUseDialog>
  );
}
