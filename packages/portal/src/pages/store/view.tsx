// Reads one view of the cluster again and again, and shows why it is missing while PD cannot give it.

import { Alert } from "@mantine/core";
import type { ReadEndpoint, ReplyOf } from "@sampan/registry/api";
import { useQuery } from "@tanstack/react-query";
import { CircleAlert, Info } from "lucide-react";
import type { ReactNode } from "react";
import { ApiError, noSessionRenewal, requestAny } from "../../api/client.ts";
import { consolePart } from "../../api/console.ts";
import { keyOf } from "../../api/queries.ts";
import { useIsOverdue } from "../../components/clock.ts";
import { LoadingState } from "../../components/states.tsx";
import { text, useText } from "./messages.ts";

/** It has neither field while the first read is in flight. */
export interface View<Data> {
  readonly data?: Data;
  readonly error?: Error;
}

/** The server has its own deadline for PD, but a console hangs with its PD, and a login with the store. */
const responseMsMax = 12_000;

type StoreEndpoint = Extract<ReadEndpoint, "GET /system/kv" | `GET /system/kv/${string}`>;

/**
 * Unlike in `useJson`, a failure or a hang replaces the data, so that a cluster that is down never looks
 * healthy. It is shown without retries, and stays until a later read succeeds.
 */
export function useView<E extends StoreEndpoint>(
  endpoint: E,
  { query, pollMs = 3_000 }: { readonly query?: object; readonly pollMs?: number } = {},
): View<ReplyOf<E>> {
  const { data, error, isFetching } = useQuery<View<ReplyOf<E>>>({
    queryKey: [keyOf<StoreEndpoint>(endpoint), "view", query],
    refetchInterval: pollMs,
    async queryFn() {
      const signal = AbortSignal.timeout(responseMsMax);
      try {
        const response = await requestAny(endpoint, { query, headers: noSessionRenewal, signal });
        return { data: await response.json() };
      } catch (failure) {
        if (signal.aborted) return { error: new Error(text("timedOut")) };
        // The query client must see a 401, which may mean that the session has expired.
        if (failure instanceof ApiError && failure.status !== 401) return { error: failure };
        throw failure;
      }
    },
  });
  const isOverdue = useIsOverdue(isFetching);
  if (error !== null) return { error };
  return isOverdue && data?.error === undefined
    ? { error: new Error(text("overdue")) }
    : (data ?? {});
}

export interface ViewedProps<Data> {
  readonly view: View<Data>;
  readonly children: (data: Data) => ReactNode;
}

export function Viewed<Data>({ view: { data, error }, children }: ViewedProps<Data>): ReactNode {
  const t = useText();
  if (data !== undefined) return children(data);
  if (error === undefined) return <LoadingState />;
  if (error instanceof ApiError && error.status === 412) {
    return (
      <Alert color="blue" role="status" icon={<Info size={18} />}>
        {t("needsNewerPd")}
      </Alert>
    );
  }
  return (
    <Alert
      color="red"
      icon={<CircleAlert size={18} />}
      title={t("notResponding")}
      className="wrap-anywhere"
    >
      {error instanceof ApiError && error.status === 0 ? t("noConnection") : error.message}
      {consolePart === null && <div>{t("askPd")}</div>}
    </Alert>
  );
}
