import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { settings } from "@sampan/server/config";
import { agentSettings } from "@sampan/server/config/agent";
import { kvSettings } from "@sampan/server/config/kv";
import { groupSettings } from "./settings-groups.ts";

test("every flag of a server has a heading, and no heading has a long list", () => {
  const { initialCluster, join, name, ...ofStore } = kvSettings;
  for (const table of [settings, agentSettings, ofStore]) {
    const groups = groupSettings(table);
    const others = groups.get("Other options:")?.filter(([, setting]) => setting.flag);
    deepEqual(others, []);
    deepEqual(
      [...groups].filter(([, entries]) => entries.length > 15),
      [],
    );
  }
});
