// The loading, empty and error states of anything that is read from the API.

import { Alert, Button, Skeleton, Stack, Text, ThemeIcon } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { CircleAlert, Clock, type LucideIcon } from "lucide-react";
import type { ReactNode } from "react";
import { RecordChangedError } from "../api/client.ts";
import { describeError } from "../api/queries.ts";
import { useCommonText } from "../i18n/shared-messages.ts";
import { useIsOverdue } from "./clock.ts";
import { ConflictAlert } from "./conflict-alert.tsx";
import { useFormats } from "./values.tsx";

export interface EmptyStateProps {
  readonly icon: LucideIcon;
  readonly title: string;
  readonly hint?: ReactNode;
  /** What the user can do next. */
  readonly children?: ReactNode;
}

export function EmptyState({ icon: Icon, title, hint, children }: EmptyStateProps): ReactNode {
  return (
    <Stack align="center" gap="xs" py={48} px="md">
      <ThemeIcon variant="light" size={48} radius="xl">
        <Icon size={24} />
      </ThemeIcon>
      <Text fw={600}>{title}</Text>
      {hint && (
        <Text c="dimmed" size="sm" ta="center" maw={460} component="div" className="wrap-anywhere">
          {hint}
        </Text>
      )}
      {children}
    </Stack>
  );
}

/** `slowHint` appears if the response is overdue. */
export function LoadingState({ slowHint }: { readonly slowHint?: string }): ReactNode {
  const t = useCommonText();
  const isOverdue = useIsOverdue(true);
  return (
    <Stack p="md" role="status" aria-busy aria-label={t("loading")}>
      {isOverdue && <Text size="sm">{slowHint ?? t("slow")}</Text>}
      <Skeleton h={20} />
      <Skeleton h={20} />
      <Skeleton h={20} w="60%" />
    </Stack>
  );
}

export interface ErrorAlertProps {
  readonly error: Error | null;
  readonly title?: string;
  readonly onRetry?: () => void;
}

export function ErrorAlert({ error, title, onRetry }: ErrorAlertProps): ReactNode {
  const t = useCommonText();
  if (error === null) return null;
  if (error instanceof RecordChangedError) return <ConflictAlert error={error} />;
  return (
    <Alert color="red" icon={<CircleAlert size={18} />} title={title} className="wrap-anywhere">
      {describeError(error)}
      {onRetry && (
        <Button variant="default" size="xs" mt="xs" display="block" onClick={onRetry}>
          {t("retry")}
        </Button>
      )}
    </Alert>
  );
}

/** Dates what follows it, while that cannot be read again. */
export function OutdatedNote({ readMs }: { readonly readMs: number }): ReactNode {
  const t = useCommonText();
  const { dateTime } = useFormats();
  return (
    <Alert color="yellow" role="status" p="xs" icon={<Clock size={18} />} className="outdated-note">
      {t("outdated", { time: dateTime(new Date(readMs)) })}
    </Alert>
  );
}

export interface LoadedProps<Data> {
  readonly query: UseQueryResult<Data>;
  readonly children: (data: Data) => ReactNode;
}

/** Renders its children once the data is there. If a reload fails or hangs, they stay, with their age. */
export function Loaded<Data>({ query, children }: LoadedProps<Data>): ReactNode {
  const t = useCommonText();
  const isOverdue = useIsOverdue(query.isFetching);
  if (query.isPending) return <LoadingState />;
  // The previous page of a list, which stays while the next one loads, has no time.
  const isOutdated = (query.isError || isOverdue) && query.dataUpdatedAt > 0;
  return (
    <>
      <ErrorAlert
        error={query.error}
        title={t("loadFailed")}
        onRetry={() => void query.refetch()}
      />
      {isOutdated && <OutdatedNote readMs={query.dataUpdatedAt} />}
      {query.data !== undefined && children(query.data)}
    </>
  );
}
