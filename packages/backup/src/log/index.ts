// Continuous backups, and restores to a point in time.

export { isLogRunning, type Notice, runContinuousBackup } from "./continuous.ts";
export { listLogIds, type TimeRange } from "./head.ts";
export { NotRestorable, openPoint, type PointOptions, type PointReader } from "./point-reader.ts";
export { listLogs, mergeRanges, verifyLogs } from "./ranges.ts";
export type { Broken, LogEvent, LogSource } from "./source.ts";
