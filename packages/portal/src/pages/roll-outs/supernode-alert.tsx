// Names the supernodes whose roll-outs cannot be read.

import { Alert } from "@mantine/core";
import type { ApiRollOutSupernode } from "@sampan/registry/schema";
import { Unplug } from "lucide-react";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { live } from "../cluster/figures.ts";
import { useText } from "./messages.ts";

/** Returns undefined until they are known. */
export function useSupernodes(): readonly ApiRollOutSupernode[] | undefined {
  return useJson("GET /p2p/roll-out-supernodes", live).data;
}

export function SupernodeAlert(): ReactNode {
  const t = useText();
  const lines = useSupernodes()?.flatMap(({ state, url = t("aSupernode") }) =>
    state === "up" ? [] : t(`supernode-${state}`, { name: url }),
  );
  if (lines === undefined || lines.length === 0) return null;
  return (
    <Alert color="yellow" icon={<Unplug size={18} />} title={t("incomplete")} mb="md">
      {[...new Set(lines)].map((line) => (
        <div key={line} className="wrap-anywhere">
          {line}
        </div>
      ))}
    </Alert>
  );
}
