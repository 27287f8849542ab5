import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Secret } from "../document/secret.ts";
import { translate } from "./translate.ts";

test("a schedule keeps the days on which Harbor runs it", () => {
  const harbor = {
    settings: { oidc_client_secret: Secret.of("kept") },
    schedules: { gc: { schedule: "*/15 0 1 * */1" } },
    projects: [{ name: "shop", retention: { schedule: "0 0 */1 * 1" } }],
  };
  const { settings, schedules, projects } = translate(harbor, new Set(), () => {});
  deepEqual(settings?.oidc_client_secret?.value, "kept");
  deepEqual(
    [schedules?.gc?.schedule, projects?.[0]?.retention?.schedule],
    ["*/15 0 1 * *", "0 0 * * 1"],
  );
});
