// React hooks for reading from the API and for changing things through it.

import { notifications } from "@mantine/notifications";
import type {
  AnyParts,
  Endpoint,
  ItemOf,
  ParamsOf,
  ReadEndpoint,
  ReplyOf,
  Rest,
} from "@sampan/registry/api";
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
import { ApiError, isRejected, noSessionRenewal, type Parts, requestAny } from "./client.ts";
import { consolePart } from "./console.ts";
import { recordText } from "./messages.ts";
import { useReportScope } from "./reported.ts";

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

/**
 * Returns the first element of the keys under which the hooks cache an endpoint's replies. It is a path,
 * so the keys of everything inside an object start with the object's key.
 */
export function keyOf<E extends Endpoint>(endpoint: E, ...params: Rest<ParamsOf<E>>): string;
export function keyOf(endpoint: Endpoint, params?: object): string {
  return fillPath(endpoint, params);
}

/** Unlike `requestLine`, it accepts the empty parameters of a query that is not enabled. */
function fillPath(endpoint: Endpoint, params: object = {}): string {
  const values = new Map(Object.entries(params));
  const pattern = endpoint.slice(endpoint.indexOf("/"));
  return pattern.replace(/:(\w+)/g, (_, name: string) => encodeURIComponent(values.get(name)));
}

export function useJson<E extends ReadEndpoint>(
  endpoint: E,
  ...options: Rest<Parts<E> & ReadOptions<ReplyOf<E>>>
): UseQueryResult<ReplyOf<E>>;
export function useJson<Body>(endpoint: ReadEndpoint, options: AnyParts & ReadOptions<Body> = {}) {
  return useRead<Body>(endpoint, options, { kind: "json", parse: (response) => response.json() });
}

/** For a route without parameters whose body is empty if the object does not exist, as in Harbor. */
export function useJsonOrNull<E extends ReadEndpoint>(
  endpoint: E,
): UseQueryResult<ReplyOf<E> | null> {
  const parse = async (response: Response) => JSON.parse((await response.text()) || "null");
  return useRead(endpoint, {}, { kind: "json", parse });
}

export function usePlainText<E extends ReadEndpoint>(
  endpoint: E,
  options: { readonly params: ParamsOf<E> } & ReadOptions<string>,
): UseQueryResult<string> {
  return useRead(endpoint, options, { kind: "text", parse: (response) => response.text() });
}

/** Reads one page of a list. The previous page stays on screen while the next one loads. */
export function usePage<E extends ReadEndpoint>(
  endpoint: E,
  ...options: Rest<Parts<E> & ReadOptions<Page<ItemOf<E>>>>
): UseQueryResult<Page<ItemOf<E>>>;
export function usePage(
  endpoint: ReadEndpoint,
  options: AnyParts & ReadOptions<Page<never>> = {},
): unknown {
  const parse = async (response: Response): Promise<Page<never>> => {
    const rows: never[] = (await response.json()) ?? [];
    return { rows, total: Number(response.headers.get("X-Total-Count") ?? rows.length) };
  };
  return useRead(endpoint, options, { kind: "page", parse });
}

export function useRead<Data>(
  endpoint: ReadEndpoint,
  { params, query, headers, enabled, pollWhile, isLive }: AnyParts & ReadOptions<Data>,
  { kind, parse }: { readonly kind: string; readonly parse: (response: Response) => Promise<Data> },
): UseQueryResult<Data> {
  const key = fillPath(endpoint, params);
  const shouldPoll = (data: Data | undefined): boolean =>
    data !== undefined && (isLive === true || pollWhile?.(data) === true);
  return useQuery<Data>({
    queryKey: [key, kind, query, headers, isLive],
    enabled,
    placeholderData: (data, previous) =>
      kind !== "json" && previous?.queryKey[0] === key ? data : undefined,
    refetchInterval: ({ state }) =>
      shouldPoll(state.data) && !isRejected(state.error) ? pollMs : false,
    queryFn: async ({ signal, queryKey }) => {
      const isPoll = shouldPoll(queryClient.getQueryData<Data>(queryKey));
      const all = { ...headers, ...(isPoll ? noSessionRenewal : {}) };
      return parse(await requestAny(endpoint, { params, query, headers: all, signal }));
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
  const inScope = useReportScope();
  return useMutation({
    mutationFn: (input: Input) => inScope(() => run(input)),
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
    style: { whiteSpace: "pre-line" },
    closeButtonProps: { "aria-label": commonText("close") },
    autoClose: color === "green" && successMs,
  });
}

export function describeError(error: Error): string {
  if (error instanceof ApiError && error.code === "record-changed")
    return `${recordText("changed")} ${recordText("confirmHint")}`;
  return error instanceof ApiError && error.status === 0
    ? commonText(consolePart === null ? "unreachable" : "consoleUnreachable")
    : error.message;
}
