// An origin source that closes with its test.

import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import {
  createOriginSource,
  type OriginSource,
  type OriginSourceOptions,
} from "../origin-source.ts";

export const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

export function openOrigin(t: TestContext, given: Partial<OriginSourceOptions> = {}): OriginSource {
  const options = { hosts: null, stallMs: 60_000, connectionsMax: 4, ...given };
  const source = createOriginSource(env, options);
  t.after(() => source.close());
  return source;
}
