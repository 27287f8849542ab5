// The size of a repository, and what deleting it would free. Sizes load after the list that shows them.

import { Skeleton, Text } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import { type ApiRepository, sumRepositorySize } from "@sampan/registry/schema";
import { queryOptions, useQueries, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { describeError, keyOf } from "../../api/queries.ts";
import { useFormats } from "../../components/values.tsx";
import { useText } from "./messages.ts";

/** Except before a deletion, a larger repository is shown with a lower bound. */
const listedPartsMax = 5;
const freshMs = 60_000;
/** The requests take turns, which leaves the browser's other connections free. */
let lastRequest: Promise<unknown> = Promise.resolve();

function sizeQuery(repository: string, partsMax?: number) {
  const params = repositoryParams(repository);
  return queryOptions({
    queryKey: [keyOf(`GET ${repositoryRoute}/size`, params), partsMax],
    queryFn: ({ signal }) =>
      sumRepositorySize((cursor) => {
        const part = lastRequest.then(() =>
          send(`GET ${repositoryRoute}/size`, { params, query: { cursor }, signal }),
        );
        lastRequest = part.catch(() => null);
        return part;
      }, partsMax),
    refetchOnWindowFocus: false,
  });
}

export function RepositorySize({
  name,
  field = "size",
}: {
  name: string;
  field?: "size" | "reclaimable_size";
}): ReactNode {
  const { bytes } = useFormats();
  const { data, error, isPending } = useQuery({
    ...sizeQuery(name, listedPartsMax),
    staleTime: freshMs,
  });
  if (isPending)
    return <Skeleton component="span" display="inline-block" h={12} w={48} aria-busy />;
  const size = data?.[field];
  if (size === undefined) return <span title={error ? describeError(error) : undefined}>—</span>;
  return <span className="nowrap">{(data?.next ? "≥ " : "") + bytes(size)}</span>;
}

/** A list that is sorted by size shows the stored sizes, because its order comes from them. */
export function ListedSize({ repository }: { repository: ApiRepository }): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const { name, size, size_state: state } = repository;
  if (state === undefined) return <RepositorySize name={name} />;
  if (size === undefined)
    return (
      <Text inherit span c="dimmed">
        {t("notMeasured")}
      </Text>
    );
  if (state === "current") return <span className="nowrap">{bytes(size)}</span>;
  return (
    <span className="nowrap" title={t("sizeOutdated")}>
      ≈ {bytes(size)}
    </span>
  );
}

/** For several repositories it is a lower bound, because a layer that only they share counts as shared. */
export function FreedNote({ names }: { names: readonly string[] }): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const sizes = useQueries({ queries: names.map((name) => ({ ...sizeQuery(name), gcTime: 0 })) });
  if (sizes.some(({ isPending }) => isPending)) return <Skeleton h={40} mt="sm" aria-busy />;
  if (sizes.some(({ data }) => data?.reclaimable_size === undefined)) return null;
  const sum = (field: `${"reclaimable" | "shared" | "trash"}_size`): number =>
    sizes.reduce((total, { data }) => total + (data?.[field] ?? 0), 0);
  const [shared, trash] = [sum("shared_size"), sum("trash_size")];
  const isExact = names.length === 1 || shared === 0;
  return (
    <Text inherit mt="sm">
      {t(isExact ? "frees" : "freesAtLeast", { size: bytes(sum("reclaimable_size")) })}{" "}
      {trash > 0 && t("binKeeps", { size: bytes(trash) })}{" "}
      {isExact && shared > 0 && t("sharedStays", { size: bytes(shared) })}
    </Text>
  );
}
