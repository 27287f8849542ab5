import { deepEqual, equal } from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { mock } from "node:test";
import { uploadStartsMax } from "../../base/http/write-admission.ts";
import { check } from "../api/testing/api-world.ts";

check(
  "in a storm, a push is refused a token before its login, and a pull gets one",
  async (api) => {
    const url = `http://127.0.0.1:${(api.server.address() as AddressInfo).port}/service/token`;
    const ask = async (actions: string, method = "GET") => {
      const scope = `repository:library/app:${actions}`;
      const form = new URLSearchParams({ grant_type: "password", username: "nobody", scope });
      const response = await (method === "GET"
        ? fetch(`${url}?scope=${scope}`)
        : fetch(url, { method, body: form }));
      await response.arrayBuffer();
      return [response.status, response.headers.get("retry-after")];
    };
    const newWrite = () => ({ method: "POST", waitsForClient: false });
    for (let count = 1; count < uploadStartsMax; count += 1) void api.writes.enter(newWrite());
    // The second finds the place that the first has left.
    for (const _ of [1, 2]) deepEqual(await ask("pull,push"), [200, null]);

    await api.writes.enter(newWrite());
    const identify = mock.method(api.auth, "identify");
    for (const method of ["GET", "POST"]) deepEqual(await ask("pull,push", method), [503, "1"]);
    equal(identify.mock.callCount(), 0);
    deepEqual(await ask("pull"), [200, null]);
  },
);
