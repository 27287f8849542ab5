import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { followLoginSetting, sumOverProjects } from "./hidden-names.ts";

test("the series of projects are added up, and all other lines stay", () => {
  const rows = [
    ["# TYPE a counter", "# TYPE a counter"],
    ['a{project="x",kind="blob"} 1', 'a{kind="blob"} 4'],
    ['a{project="x",kind="a b"} 2', 'a{kind="a b"} 2'],
    ['a{project="y",kind="blob"} 3'],
    ['b{worker="1",project_name="x"} 1e3', 'b{worker="1"} 1000'],
    ['c{project_name="x"} 5', "c 5"],
    ['harbor_project_quota_byte{project_name="x"} -1'],
    ['harbor_project_total{public="true"} 2', 'harbor_project_total{public="true"} 2'],
    ["", ""],
  ];
  const page = sumOverProjects(rows.map(([line]) => line).join("\n"));
  deepEqual(
    page.split("\n"),
    rows.flatMap(([, line]) => line ?? []),
  );
});

test("names are hidden until the setting is known, and a store's failure keeps the last value", async () => {
  const stream = { write: () => undefined };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const settings = [null, false, null, true, null];
  const isHidden = followLoginSetting(
    env,
    async () => settings.shift() ?? Promise.reject(new Error("down")),
  );
  for (const expected of [true, false, false, true, true]) equal(await isHidden(), expected);
});
