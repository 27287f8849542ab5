// Marks an image that runs.

import { Badge } from "@mantine/core";
import type { ApiRunning } from "@sampan/registry/schema";
import { Play } from "lucide-react";
import type { ReactNode } from "react";
import { useFormats } from "../../components/values.tsx";
import { useRunningText } from "./messages.ts";

export function useNodeCount(): (running: ApiRunning) => string {
  const t = useRunningText();
  const { number } = useFormats();
  return ({ nodes }) => t("onNodes", { count: nodes, number: number(nodes) });
}

export function RunningBadge({ running }: { readonly running?: ApiRunning }): ReactNode {
  const countOf = useNodeCount();
  if (running === undefined || running.nodes === 0) return null;
  return (
    <Badge color="green" title={running.node_names?.join(", ")} leftSection={<Play size={11} />}>
      {countOf(running)}
    </Badge>
  );
}
