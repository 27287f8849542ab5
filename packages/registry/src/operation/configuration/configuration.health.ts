// Finds settings that undo each other.

import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { readConfiguration, withSnapshot } from "../../base/index.ts";

const remedy = "Run `sampan config set self_registration false`.";

export const registrationOpen: HealthCheck<Store> = {
  name: "registration-open",
  page: "/admin/settings",
  title: "Visitors can create accounts",
  severity: "warning",
  description: "Anonymous access is off, but visitors can create their own accounts.",
  remedy,
  intervalMs: 300_000,
  async run(store) {
    const settings = await withSnapshot(store, readConfiguration);
    if (settings.anonymous_access || !settings.self_registration) return [];
    const message =
      "Any visitor can create an account, and then pull from public and internal projects.";
    return [{ object: "self_registration", message, remedy }];
  },
};
