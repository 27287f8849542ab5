import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { ApiHealthFinding, HistoryPart } from "@sampan/registry/schema";
import { conditionOf, type PartState } from "./condition.ts";

function finding(check: string, severity: "warning" | "error"): ApiHealthFinding {
  return { check, severity, object: "", message: "", remedy: "", since: "" };
}

test("a part's state is the worst of its own status and its findings that are not muted", () => {
  const mute = { check: "disk-space", until: "", reason: "", username: "" };
  const findings = [
    finding("kv-store-down", "warning"),
    finding("store-not-ready", "error"),
    finding("swarm-node-gone", "warning"),
    { ...finding("disk-space", "error"), mute },
  ];
  const cases: [HistoryPart, PartState, PartState, string[]][] = [
    ["registry", "ok", "ok", []],
    ["registry", "warning", "warning", []],
    ["swarm", "ok", "warning", ["swarm-node-gone"]],
    ["swarm", "error", "error", ["swarm-node-gone"]],
    ["store", "warning", "error", ["store-not-ready", "kv-store-down"]],
    ["store", "silent", "silent", ["store-not-ready", "kv-store-down"]],
  ];
  for (const [part, own, state, checks] of cases) {
    const condition = conditionOf(part, own, findings);
    deepEqual([condition.state, condition.findings.map(({ check }) => check)], [state, checks]);
  }
});
