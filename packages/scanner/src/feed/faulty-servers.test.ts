import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { checkFaults, hurried } from "@sampan/oci/testing";
import { ScanError } from "../model.ts";
import { createHttpSource } from "./http-source.ts";

const env = hurried(createNodeEnv({ service: "test", log: { level: "error", format: "json" } }));

test("a feed reports every fault of its server", () =>
  checkFaults({ needs: "response", throws: [IoError, ScanError] }, async (url) => {
    const source = createHttpSource(env, url);
    try {
      for await (const _ of (await source.open("npm", "a.json", new AbortController().signal)) ??
        []);
      return true;
    } finally {
      source.close();
    }
  }));
