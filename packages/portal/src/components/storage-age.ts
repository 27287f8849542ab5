// Dates the total storage usage, which a large registry sums up in the background.

import type { ApiStatistic } from "@sampan/registry/schema";
import { useCommonText } from "../i18n/shared-messages.ts";
import { useFormats } from "./values.tsx";

/** The function returns undefined if the total is current. */
export function useStorageAge(): (statistics: ApiStatistic | undefined) => string | undefined {
  const t = useCommonText();
  const { dateTime } = useFormats();
  return (statistics) => {
    const time = statistics?.sampan_storage_time;
    return time && t("asOf", { time: dateTime(new Date(time)) });
  };
}
