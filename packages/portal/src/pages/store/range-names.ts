// Names the key ranges of the heat map, by their keys or, if those are hidden, by their regions.

import type { ApiKvHeatRange, ApiKvKey } from "@sampan/registry/schema";
import { useText } from "./heat-messages.ts";

export interface RangeName {
  /** The start key, or the regions. */
  readonly start: string;
  /** "to" and the end key, or empty. */
  readonly end: string;
  readonly regions: string;
}

/** Identifies a range across reads, between which its index changes if other ranges split or merge. */
export function rangeId({ start_key, region_ids }: ApiKvHeatRange): string {
  return JSON.stringify(start_key ?? region_ids);
}

export function useRangeNames(): (range: ApiKvHeatRange) => RangeName {
  const t = useText();
  const keyName = (key: ApiKvKey, open: "firstKey" | "lastKey"): string => {
    const { text, keyspace_id, keyspace = keyspace_id, table_id, index_id, row_id } = key;
    const inTable = [
      table_id && t("table", { id: table_id }),
      index_id && t("index", { id: index_id }),
      row_id && t("row", { id: row_id }),
    ].filter(Boolean);
    const name = inTable.join(", ") || text;
    if (keyspace === undefined) return name || t(open);
    return `${name || t("keyspaceStart")} · ${t("keyspace", { name: keyspace })}`;
  };
  return ({ start_key, end_key, region_ids, more_regions }) => {
    const ids = [...region_ids, ...(more_regions ? ["…"] : [])];
    const regions =
      ids.length === 0 ? t("noRegion") : t("regions", { count: ids.length, ids: ids.join(", ") });
    if (start_key === undefined || end_key === undefined)
      return { start: regions, end: "", regions };
    const end = t("upTo", { key: keyName(end_key, "lastKey") });
    return { start: keyName(start_key, "firstKey"), end, regions };
  };
}
