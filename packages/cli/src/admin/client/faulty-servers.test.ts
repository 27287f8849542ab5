import { test } from "node:test";
import { IoError } from "@sampan/env";
import { checkFaults } from "@sampan/oci/testing";
import { createTransport } from "./transport.ts";

test("an admin request reports every fault of the server", () =>
  checkFaults({ needs: "response", throws: [IoError] }, async (url) => {
    const { signal } = new AbortController();
    const response = await createTransport(200)(url, {
      method: "PUT",
      headers: {},
      body: {},
      signal,
    });
    await response.bytes(1_000);
    return response.status === 200;
  }));
