// Asks before it empties a project's recycle bin, and again if entries have arrived since it opened.

import type { ApiTrashEntry } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useShown } from "../../api/edits.ts";
import { usePage } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { Loaded } from "../../components/states.tsx";
import { shortDigest } from "../artifact/artifact-facts.ts";
import { InUseDialog } from "./in-use.tsx";
import { useText } from "./messages.ts";
import { reportPurge } from "./outcomes.tsx";

const nameOf = ({ repository, tags: [tag], digest }: ApiTrashEntry): string =>
  `${repository}${tag === undefined ? "" : `:${tag}`}@${shortDigest(digest)}`;

export function EmptyDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const t = useText();
  const params = { project: useProject().project.name };
  const newest = usePage("GET /projects/:project/trash", { params, query: { page_size: 1 } });
  const shown = useShown(newest.data, newest.isFetchedAfterMount && newest.data !== undefined);
  // The IDs sort by the time of the deletion.
  const part = (entries: readonly ApiTrashEntry[] | null) => ({
    added: (entries ?? []).filter(({ id }) => id > (shown?.rows[0]?.id ?? "")).map(nameOf),
  });
  const labelOf = () => t("newEntries");
  const empty = () =>
    ifUnchanged(
      "GET /projects/:project/trash",
      { params, query: { page_size: 100 }, shown: part([]), part, labelOf },
      () => send("DELETE /projects/:project/trash", { params, query: { all: true } }),
    );
  return (
    <InUseDialog
      findInUse={() => [send("GET /projects/:project/trash/in-use", { params })]}
      scope={newest.data?.rows[0]?.id ?? ""}
      title={t("emptyBin")}
      submitLabel={t("purge")}
      isDisabled={!newest.isFetchedAfterMount || shown === undefined}
      submit={() => empty().then(reportPurge)}
      onClose={onClose}
    >
      <Loaded query={newest}>
        {({ total }) =>
          `${t("emptyWarning", { name: params.project, count: total })} ${t("cannotUndo")}`
        }
      </Loaded>
    </InUseDialog>
  );
}
