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

test("a groups claim that Sampan may read as a nested one is reported", () => {
  const reported = ["groups", "https://a.test/groups", "realm_access.roles"].filter((claim) => {
    const subjects: string[] = [];
    const harbor = { settings: { oidc_groups_claim: claim } };
    translate(harbor, new Set(), (_type, subject) => void subjects.push(subject));
    return subjects.includes("setting oidc_groups_claim");
  });
  deepEqual(reported, ["realm_access.roles"]);
});
