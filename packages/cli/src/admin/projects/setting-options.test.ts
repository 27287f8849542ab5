// A row in the table of project settings is enough for the API, the flags, export and apply.

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import {
  type ProjectSetting,
  policySettingRows,
  projectSettingRows,
} from "@sampan/registry/schema";
import { startAdminSession } from "../../testing/admin-session.ts";
import { startEndpoint } from "../../testing/endpoint.ts";
import { flagNameOf, isSwitch } from "./setting-options.ts";

/** Returns a value other than the default, as it is typed and as it is stored. */
function sampleOf(row: ProjectSetting): [typed: string, stored: string] {
  if (row.type === "hours") return ["2d", "48"];
  if (row.type === "size") return ["2KiB", "2048"];
  if (row.type === "period") return ["off", "off"];
  if (row.type === "boolean") return [String(!row.default), String(!row.default)];
  const other = "choices" in row && row.choices.find((choice) => choice !== row.default);
  return [other || "7", other || "7"];
}

function argumentsOf(rows: readonly ProjectSetting[]): string {
  const flags = rows.map((row) =>
    isSwitch(row)
      ? `--${row.default ? "no-" : ""}${flagNameOf(row)}`
      : `--${flagNameOf(row)} ${sampleOf(row)[0]}`,
  );
  return flags.join(" ");
}

test("every project setting is set by its flag, shown, exported and applied", async (context) => {
  const { sampan } = await startAdminSession(context);
  // A proxy cache project takes all settings but one, which comes last.
  const rows = projectSettingRows.filter(
    ({ key, group }) => group !== "internal" && key !== "lazy_pull",
  );
  const others = rows.filter((row) => !policySettingRows.includes(row));
  const stored = async () => JSON.parse(await sampan("project show hub --json")).metadata;
  const samples = Object.fromEntries(rows.map((row) => [row.key, sampleOf(row)[1]]));

  await sampan(`registry create east http://${await startEndpoint(context)}`);
  await sampan("project create hub --proxy east");
  const initial = await sampan("export");
  await sampan(`project update hub --yes ${argumentsOf(others)}`);
  const policy = await sampan(`project policy hub ${argumentsOf(policySettingRows)}`);
  deepEqual(await stored(), { public: "false", ...samples });

  const shown = policy + (await sampan("project show hub"));
  for (const row of rows.filter(({ key }) => key !== "trash_retention")) {
    match(shown, new RegExp(`^ *${flagNameOf(row).replaceAll("-", "[- ]")}:? `, "m"));
  }

  const exported = await sampan("export");
  await sampan("apply -f - --prune --yes", /applied/, { input: initial });
  equal(await sampan("export"), initial);
  await sampan("apply -f - --yes", /applied/, { input: exported });
  deepEqual(await stored(), { public: "false", ...samples });

  const defaults = await sampan(`policy defaults update --json ${argumentsOf(policySettingRows)}`);
  const expected = policySettingRows.map(({ key }) => [key, samples[key]]);
  deepEqual(JSON.parse(defaults).metadata, Object.fromEntries(expected));

  await sampan("project create team --lazy-pull estargz");
  const lazy = await sampan("export");
  await sampan("project update team --lazy-pull off");
  await sampan("apply -f - --yes", /applied/, { input: lazy });
  await sampan("project show team", /lazy pull:? +estargz/);
});
