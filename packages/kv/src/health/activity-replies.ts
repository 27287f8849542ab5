// The JSON responses of PD's `GET /pd/api/v1/activity/…` endpoints, a Sampan extension. Clients of other
// releases read them, so fields may only be added. docs/reference/kv.md describes the fields.

export interface StoreMove {
  store_id: number;
  kind: "removing" | "evicting" | "filling";
  left: number;
  bytes_left?: number;
  seconds_left?: number;
  stores_needed?: number;
}

export interface RegionMove {
  region_id: number;
  kind: "copy" | "peers" | "leader" | "split" | "merge";
  from_store?: number;
  to_store?: number;
  bytes: number;
}

export interface MovesReply {
  stores: StoreMove[];
  regions: RegionMove[];
  region_count: number;
}

export const heatFigures = ["written_bytes", "read_bytes", "writes", "reads"] as const;
export type HeatFigure = (typeof heatFigures)[number];
export type HeatSpan = "hour" | "day";

export interface ReadableKey {
  text: string;
  keyspace_id?: number;
  keyspace?: string;
  raw?: boolean;
  table_id?: string;
  index_id?: string;
  row_id?: string;
}

export interface HeatRange {
  start_key: ReadableKey;
  end_key: ReadableKey;
  region_ids: number[];
  more_regions: boolean;
  leader_stores: number[];
  keyspaces?: { id: number; name: string; raw: boolean }[];
  more_keyspaces?: boolean;
}

export interface HeatMapReply {
  figure: HeatFigure;
  span: HeatSpan;
  start_time: string;
  step_seconds: number;
  ranges: HeatRange[];
  columns: number[][];
  hottest: { range: number; peak: number; average: number; latest: number }[];
}

export interface BackupLog {
  state: "running" | "paused" | "failing" | "stopped" | "broken";
  checkpoint_time: string;
  lag_seconds: number;
  error?: string;
}

export interface RestorableBackup {
  kind: "sampan" | "br";
  name: string;
  ranges: { from: string; to: string }[];
  full_backups: string[];
  listed_time?: string;
  log?: BackupLog;
}

export interface RestoreTimesReply {
  backups: RestorableBackup[];
}
