// The key figures of a project's recycle bin, or of all bins.

import "../browse/key-figures.css";
import { Box } from "@mantine/core";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { useBin } from "./period.tsx";

export function BinFigures(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number, bytes, period } = useFormats();
  const { route, params } = useBin();
  const status = useJson(`GET ${route}/trash/status`, {
    params,
    pollWhile: ({ complete }) => !complete,
  });
  return (
    <Loaded query={status}>
      {({
        entries,
        size,
        reclaimable_size: freed,
        retention_seconds: seconds,
        guaranteed_seconds: least = 0,
        complete,
      }) => (
        <Box className="key-figures" mb="lg">
          <Stat label={t("entries")} value={number(entries)} hint={!complete && t("counting")} />
          <Stat
            label={common("size")}
            value={bytes(size)}
            hint={complete ? t("reclaimable", { size: bytes(freed) }) : t("counting")}
          />
          <Stat
            label={t("period")}
            value={seconds > 0 ? period(seconds * 1000) : t("off")}
            hint={seconds > least && t("fullDisk")}
          />
        </Box>
      )}
    </Loaded>
  );
}
