import { equal, match } from "node:assert/strict";
import { check } from "../../access/api/testing/api-world.ts";
import { findingsOf } from "../../access/api/testing/findings.ts";
import { askAll } from "./health.job.ts";
import { login, withOther } from "./testing/other-registry.ts";

check(
  "a proxy cache's upstream is a finding until its address and login are right",
  async (api) => {
    const send = async (what: string, body: object) => (await api.call(what, { body })).status;
    const shown = () => findingsOf(api, "upstream-unreachable");
    const pingAll = () => askAll(api.env, api.store, new AbortController().signal);
    await withOther(async (moved) => {
      await withOther(async (old) => {
        old.state = "open";
        for (const name of ["hub", "unused"]) {
          const registry = { name, type: "docker-registry", url: old.url };
          equal(await send("POST /api/v2.0/registries", registry), 201);
        }
        equal(
          await send("POST /api/v2.0/projects", { project_name: "cache", registry_id: 1 }),
          201,
        );
        await pingAll();
        equal(await shown(), "");
      });
      await pingAll();
      match(await shown(), /^hub: .*proxy cache project "cache".*registry update hub --address.*$/);
      equal(await send("POST /api/v2.0/registries/ping", { id: 1 }), 400);

      const update = { url: moved.url, access_key: login.user, access_secret: login.secret };
      equal(await send("PUT /api/v2.0/registries/1", update), 200);
      equal(await shown(), "");
      await pingAll();
      equal(await shown(), "");
    });
  },
);
