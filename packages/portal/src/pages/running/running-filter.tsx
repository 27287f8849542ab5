// Limits a search to the running images, and says which of them it cannot cover.

import { Alert, Anchor, Checkbox } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useJson } from "../../api/queries.ts";
import type { ListState } from "../../components/list-state.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useRunningText } from "./messages.ts";

/** The value of the API's parameter `running`. */
export function runningIn(list: ListState): true | undefined {
  return list.get("running") === "true" || undefined;
}

export function RunningFilter({ list }: { readonly list: ListState }): ReactNode {
  const t = useRunningText();
  return (
    <Checkbox
      ml={4}
      label={t("onlyRunning")}
      checked={runningIn(list) === true}
      onChange={(event) => list.set({ running: event.currentTarget.checked ? "true" : null })}
    />
  );
}

/** Without it, an empty result would read as "nothing that runs is affected". */
export function RunningGaps({ list }: { readonly list: ListState }): ReactNode {
  const t = useRunningText();
  const { number } = useFormats();
  const enabled = runningIn(list) === true;
  const { data, error } = useJson("GET /running/images", { query: { page_size: 1 }, enabled });
  if (!enabled) return null;
  if (data === undefined) return <ErrorAlert error={error} />;
  if (!data.reported) {
    return (
      <Alert color="yellow" title={t("noReports")} mb="sm">
        {t("noReportsHint")}
      </Alert>
    );
  }
  const gaps = [
    { status: "not-scanned", text: "notScannedCount", count: data.totals.not_scanned },
    { status: "unknown", text: "unknownCount", count: data.totals.unknown },
  ] as const;
  const open = gaps.filter(({ count }) => count > 0);
  if (open.length === 0) return null;
  return (
    <Alert color="yellow" title={t("gaps")} mb="sm">
      {open.map(({ status, text, count }) => (
        <div key={status}>
          <Anchor
            component={Link}
            to={`/running?status=${status}`}
            inherit
            c="inherit"
            underline="always"
          >
            {t(text, { number: number(count) })}
          </Anchor>
        </div>
      ))}
    </Alert>
  );
}
