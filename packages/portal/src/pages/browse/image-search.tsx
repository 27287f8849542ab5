// What the searches for a vulnerability and for a package share.
//
// The API searches for a limited time per request and returns a cursor, so rows are added as they are
// found, until there are enough for the next page.

import { Anchor, Group, Loader, Text } from "@mantine/core";
import { useInfiniteQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect } from "react";
import { Link } from "react-router";
import type { JsonResponse } from "../../api/client.ts";
import { type ListState, pageSize, useListState } from "../../components/list-state.ts";
import { ErrorAlert, LoadingState } from "../../components/states.tsx";
import { ShortDigest } from "../../components/values.tsx";
import { artifactLink } from "../../links.ts";
import { useText } from "./search-messages.ts";

export interface ImageSearch<Body, Row> {
  readonly list: ListState;
  readonly bodies: readonly Body[];
  readonly rows: Row[];
  /** What to show instead of the table until its page has been found, and null afterwards. */
  readonly placeholder: ReactNode;
  readonly failure: ReactNode;
  /** Null if all images have been searched. */
  readonly progress: ReactNode;
}

/** Returns null after the last batch. */
export function cursorOf({ headers }: Pick<Response, "headers">): string | null {
  const next = /\?([^>]*)>; rel="next"/.exec(headers.get("Link") ?? "")?.[1];
  return new URLSearchParams(next).get("after");
}

/** `key` identifies the search in the cache. `read` requests the batch after a cursor. */
export function useImageSearch<Body, Row>(
  key: readonly string[],
  read: (after: string, signal: AbortSignal) => Promise<JsonResponse<Body>>,
  rowsOf: (body: Body) => readonly Row[],
): ImageSearch<Body, Row> {
  const t = useText();
  const list = useListState();
  const search = useInfiniteQuery({
    queryKey: ["image-search", ...key],
    async queryFn({ pageParam: after, signal }) {
      const response = await read(after, signal);
      return { body: await response.json(), cursor: cursorOf(response) };
    },
    initialPageParam: "",
    getNextPageParam: (batch) => batch.cursor,
    refetchOnWindowFocus: false,
  });
  const { data, error, hasNextPage, isFetching, fetchNextPage } = search;
  const bodies = data?.pages.map((batch) => batch.body) ?? [];
  const rows = bodies.flatMap(rowsOf);
  const needsMore = hasNextPage && error === null && rows.length <= list.page * pageSize;
  const batchCount = bodies.length;
  useEffect(() => {
    if (needsMore && !isFetching && batchCount > 0) void fetchNextPage({ cancelRefetch: false });
  }, [needsMore, isFetching, batchCount, fetchNextPage]);

  const failure = <ErrorAlert error={error} onRetry={() => void search.refetch()} />;
  const isPageReached =
    data !== undefined && (!hasNextPage || rows.length > (list.page - 1) * pageSize);
  const pending = error === null ? <LoadingState /> : failure;
  const progress = hasNextPage ? (
    <Group gap="xs" mt="sm" role="status">
      {needsMore && <Loader size="xs" />}
      <Text size="sm" c="dimmed">
        {t(needsMore ? "searching" : "moreAffected")}
      </Text>
    </Group>
  ) : null;
  return { list, bodies, rows, placeholder: isPageReached ? null : pending, failure, progress };
}

interface FoundImageProps {
  readonly item: {
    readonly repository_name: string;
    readonly digest: string;
    readonly tags?: readonly string[];
    readonly scanned_in?: string;
  };
}

export function FoundImage({ item }: FoundImageProps): ReactNode {
  const t = useText();
  return (
    <div className="wrap-anywhere">
      <Anchor component={Link} to={artifactLink(item.repository_name, item.digest)} fw={500}>
        {item.repository_name}
      </Anchor>
      <Text size="xs" c="dimmed" lineClamp={2}>
        <ShortDigest digest={item.digest} /> {item.tags?.length ? `· ${item.tags.join(", ")}` : ""}
      </Text>
      {item.scanned_in && (
        <Text size="xs" maw={260}>
          {t("scannedIn", { name: item.scanned_in })}
        </Text>
      )}
    </div>
  );
}
