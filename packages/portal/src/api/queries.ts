// React hooks for reading from the API and for changing things through it.

import { notifications } from "@mantine/notifications";
import {
  MutationCache,
  QueryCache,
  QueryClient,
  type UseMutationResult,
  type UseQueryResult,
  useMutation,
  useQuery,
} from "@tanstack/react-query";
import type { ReactNode } from "react";
import { commonText } from "../i18n/shared-messages.ts";
import { ApiError, isRejected, noSessionRenewal, type Query, request } from "./client.ts";

export const sessionKey = ["session"];
const pollMs = 1_500;
const retriesMax = 2;

export const queryClient: QueryClient = new QueryClient({
  queryCache: new QueryCache({ onError: recheckSession }),
  mutationCache: new MutationCache({ onError: recheckSession }),
  defaultOptions: {
    queries: {
      // The registry may be on a network without internet access, where browsers report "offline".
      networkMode: "always",
      retry: (count, error) => count < retriesMax && isTransient(error),
    },
    // A mutation holds its input and its result, which may be a password or a new secret.
    mutations: { networkMode: "always", gcTime: 1_000 },
  },
});

function isTransient(error: Error): boolean {
  return error instanceof ApiError && (error.status === 0 || error.status >= 502);
}

/** A 401 may mean that the session has expired. The guards redirect once that is confirmed. */
function recheckSession(error: Error): void {
  if (error instanceof ApiError && error.status === 401) {
    void queryClient.invalidateQueries({ queryKey: sessionKey }, { cancelRefetch: false });
  }
}

export interface ReadOptions<Data> {
  readonly query?: Query;
  readonly headers?: Readonly<Record<string, string>>;
  readonly enabled?: boolean;
  /** The request is repeated while this returns true, so that running work updates live. */
  readonly pollWhile?: (data: Data) => boolean;
  /** Like `pollWhile`, for work whose state is known elsewhere. Its end causes one last read. */
  readonly isLive?: boolean;
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

export function useJson<Body>(
  target: string,
  options: ReadOptions<Body> = {},
): UseQueryResult<Body> {
  return useRead<Body>(target, options, { kind: "json", parse: (response) => response.json() });
}

export function usePlainText(
  target: string,
  options: ReadOptions<string> = {},
): UseQueryResult<string> {
  return useRead(target, options, { kind: "text", parse: (response) => response.text() });
}

/** Reads one page of a list. The previous page stays on screen while the next one loads. */
export function usePage<Row>(
  target: string,
  options: ReadOptions<Page<Row>> = {},
): UseQueryResult<Page<Row>> {
  const parse = async (response: Response): Promise<Page<Row>> => {
    const rows: Row[] = (await response.json()) ?? [];
    return { rows, total: Number(response.headers.get("X-Total-Count") ?? rows.length) };
  };
  return useRead(target, options, { kind: "page", parse });
}

function useRead<Data>(
  target: string,
  { query, headers, enabled, pollWhile, isLive }: ReadOptions<Data>,
  { kind, parse }: { readonly kind: string; readonly parse: (response: Response) => Promise<Data> },
): UseQueryResult<Data> {
  const shouldPoll = (data: Data | undefined): boolean =>
    data !== undefined && (isLive === true || pollWhile?.(data) === true);
  return useQuery<Data>({
    queryKey: [target, kind, query, headers, isLive],
    enabled,
    placeholderData: (data, previous) =>
      kind !== "json" && previous?.queryKey[0] === target ? data : undefined,
    refetchInterval: ({ state }) =>
      shouldPoll(state.data) && !isRejected(state.error) ? pollMs : false,
    queryFn: async ({ signal, queryKey }) => {
      const isPoll = shouldPoll(queryClient.getQueryData<Data>(queryKey));
      const all = { ...headers, ...(isPoll ? noSessionRenewal : {}) };
      return parse(await request("GET", target, { query, headers: all, signal }));
    },
  });
}

export interface ActionOptions {
  /** Shown in a notification when the action has succeeded. */
  readonly success?: string;
  /** Set it if the caller shows `error` itself, as dialogs do. Otherwise a notification does. */
  readonly showsError?: boolean;
}

/** Runs a change, then reloads everything that is on screen. */
export function useAction<Input = void, Output = unknown>(
  run: (input: Input) => Promise<Output>,
  { success, showsError = false }: ActionOptions = {},
): UseMutationResult<Output, Error, Input> {
  return useMutation({
    mutationFn: run,
    onSuccess: () => {
      if (success !== undefined) notify(success, "green");
    },
    onError: (error) => {
      if (!showsError) notify(describeError(error), "red");
    },
    onSettled: () => {
      void queryClient.invalidateQueries();
    },
  });
}

/** Returns the notification's ID. Warnings and errors stay until the user closes them. */
export function notify(
  message: ReactNode,
  color: "green" | "yellow" | "red",
  successMs = 4_000,
): string {
  return notifications.show({
    message,
    color,
    className: "wrap-anywhere",
    closeButtonProps: { "aria-label": commonText("close") },
    autoClose: color === "green" && successMs,
  });
}

export function describeError(error: Error): string {
  return error instanceof ApiError && error.status === 0
    ? commonText("unreachable")
    : error.message;
}
