import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { parseTaskLog } from "./retention-log.ts";

test("a task's log is split into table rows and messages, and no other line is lost", () => {
  const log = `started | dry run

| Digest     | Tag   | PushedTime | PulledTime | CreatedTime | Retention |
| ---------- | ----- | ---------- | ---------- | ----------- | --------- |
| sha256:aa  |       | 2026-01-01 |            | 2025-01-01  | DEL       |
| sha256:bb  | v1,v2 | 2026-01-02 | 2026-01-03 | 2025-01-02  | RETAIN    |
7 more rows are not shown.
`;
  const { rows, messages } = parseTaskLog(log);
  deepEqual(rows.map(Object.values), [
    ["sha256:aa", "", "2026-01-01", "", "DEL"],
    ["sha256:bb", "v1,v2", "2026-01-02", "2026-01-03", "RETAIN"],
  ]);
  deepEqual(messages, "started | dry run\n7 more rows are not shown.");
});
