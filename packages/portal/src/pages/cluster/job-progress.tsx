// Follows a preheat to its end.

import { Alert, Button, Group, Progress, Stack, Text } from "@mantine/core";
import type { ApiSwarmJob } from "@sampan/registry/schema";
import { CircleAlert, CircleCheck } from "lucide-react";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useAction, useJson } from "../../api/queries.ts";
import { ErrorAlert } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { Remedy } from "../health/remedy.tsx";
import { useText } from "./action-messages.ts";
import { percent } from "./figures.ts";
import { Reasons } from "./swarm-control.tsx";

interface JobProgressProps {
  readonly started: ApiSwarmJob;
  readonly onClose: () => void;
}

const isActive = ({ state }: ApiSwarmJob): boolean => state === "pending" || state === "running";

export function JobProgress({ started, onClose }: JobProgressProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const params = { job: started.id };
  const read = useJson("GET /system/p2p/jobs/:job", { params, pollWhile: isActive });
  const stop = useAction(() => send("DELETE /system/p2p/jobs/:job", { params }));
  const job = read.data ?? started;
  const unlisted = job.nodes.failed + job.nodes.skipped - job.problems.length;
  return (
    <Stack className="wrap-anywhere">
      {isActive(job) ? <Running job={job} /> : <Ended job={job} />}
      <Reasons rows={job.problems.map(({ name, error }) => ({ name, reason: error }))} />
      {unlisted > 0 && <Text size="sm">{t("moreProblems", { count: unlisted })}</Text>}
      <ErrorAlert error={read.error} onRetry={() => void read.refetch()} />
      <Group justify="flex-end" gap="xs">
        {isActive(job) && (
          <Button variant="default" loading={stop.isPending} onClick={() => stop.mutate()}>
            {common("stop")}
          </Button>
        )}
        <Button onClick={onClose}>{common("close")}</Button>
      </Group>
    </Stack>
  );
}

function Running({ job }: { readonly job: ApiSwarmJob }): ReactNode {
  const t = useText();
  const { bytes, number } = useFormats();
  const { state, nodes, bytes_done, bytes_total } = job;
  const done = nodes.total - nodes.running;
  const share = bytes_total > 0 ? percent(bytes_done, bytes_total) : percent(done, nodes.total);
  const facts = [
    t("jobNodes", { done: number(done), total: number(nodes.total) }),
    ...(bytes_total > 0
      ? [t("jobBytes", { done: bytes(bytes_done), total: bytes(bytes_total) })]
      : []),
  ];
  return (
    <Stack gap="xs">
      <Progress value={share} aria-label={t("jobProgress")} />
      <Text size="sm" role="status">
        {state === "pending" ? t("jobPending") : facts.join(" · ")}
      </Text>
      <Text size="sm" c="dimmed">
        {t("jobContinues")}
      </Text>
    </Stack>
  );
}

function Ended({ job: { state, nodes, error } }: { readonly job: ApiSwarmJob }): ReactNode {
  const t = useText();
  const { number } = useFormats();
  if (state === "succeeded") {
    return (
      <Alert role="status" color="green" icon={<CircleCheck size={18} />}>
        {t("jobSucceeded", { done: number(nodes.succeeded), total: number(nodes.total) })}
      </Alert>
    );
  }
  const title = t(state === "failed" ? "jobFailed" : "jobCancelled");
  return (
    <Alert
      color={state === "failed" ? "red" : "yellow"}
      icon={<CircleAlert size={18} />}
      title={title}
    >
      <Remedy text={error ?? ""} />
    </Alert>
  );
}
