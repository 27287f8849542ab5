// An artifact's Nodes tab: the nodes that have pulled its digest, under any name that the user may read.

import { Anchor, Group, NativeSelect, Paper, Stack, Text } from "@mantine/core";
import type { ApiRollOut } from "@sampan/registry/schema";
import { Network } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { useJson, usePage } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { EmptyState, Loaded } from "../../components/states.tsx";
import type { ArtifactProps } from "../artifact/artifact-queries.ts";
import { live } from "../cluster/figures.ts";
import { useImageName } from "./counts.tsx";
import { useText } from "./messages.ts";
import { NodesByState } from "./nodes.tsx";
import { Reach } from "./summary.tsx";
import { SupernodeAlert } from "./supernode-alert.tsx";

const namesMax = 100;

export function NodesTab({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useText();
  const query = { digest: artifact.digest, page_size: namesMax };
  const rollOuts = usePage("GET /p2p/roll-outs", { ...live, query });
  const empty = (
    <Paper withBorder>
      <EmptyState icon={Network} title={t("noNodeHasIt")} hint={t("noneHint")} />
    </Paper>
  );
  return (
    <>
      <SupernodeAlert />
      <Loaded query={rollOuts}>
        {({ rows }) => {
          const first = rows.find((row) => row.repository === repository) ?? rows[0];
          return first ? <RollOuts rows={rows} first={first} /> : empty;
        }}
      </Loaded>
    </>
  );
}

interface RollOutsProps {
  /** An artifact has one roll-out for each name by which nodes pulled it. */
  readonly rows: readonly ApiRollOut[];
  readonly first: ApiRollOut;
}

function RollOuts({ rows, first }: RollOutsProps): ReactNode {
  const t = useText();
  const nameOf = useImageName();
  const { isAdmin } = useSession();
  const [chosen, setChosen] = useState(first.id);
  const { id } = rows.find((row) => row.id === chosen) ?? first;
  const view = useJson("GET /p2p/roll-outs/:id", { ...live, params: { id } });
  const names = rows.map((row) => ({
    value: row.id,
    label: `${row.registry}/${nameOf(row)} (${t("done")} ${row.counts.done})`,
  }));
  return (
    <Stack gap="md">
      <Group justify="space-between" align="flex-end">
        <NativeSelect
          label={t("pulledAs")}
          data={names}
          value={id}
          maw="100%"
          onChange={(event) => setChosen(event.currentTarget.value)}
        />
        {isAdmin && (
          <Anchor component={Link} to={`/admin/roll-outs/${id}`} size="sm">
            {t("open")}
          </Anchor>
        )}
      </Group>
      <Loaded query={view}>
        {(rollOut) => (
          <>
            <Reach rollOut={rollOut} />
            {rollOut.visible_nodes === "none" ? (
              <Text size="sm" c="dimmed">
                {t("namesHidden")}
              </Text>
            ) : (
              <NodesByState rollOut={rollOut} />
            )}
          </>
        )}
      </Loaded>
    </Stack>
  );
}
