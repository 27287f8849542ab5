import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { withMeta } from "../base/meta/testing/meta-world.ts";
import { type Renewable, renewing } from "./renewal.ts";

test("a new epoch replaces the instance, which finishes its requests but cannot commit", () =>
  withMeta({}, async ({ env, calm }) => {
    const steps: (() => void)[] = [];
    const deps = {
      store: { transact: (body) => calm.transact(body) } as Store,
      onChange: (step: () => void) => void steps.push(step),
    };
    const calls: string[] = [];
    const stores: Store[] = [];
    const registry = renewing(env, deps, (store) => {
      const number = stores.push(store);
      const note = (call: string) => void calls.push(`${call} ${number}`);
      const instance: Partial<Renewable> = {
        ready: () => env.clock.sleep(10).then(() => note("ready")),
        handle: () => note("handle"),
        endStreams: () => note("end streams"),
        releaseFiles() {},
        close: async () => note("close"),
        async run(signal) {
          note("run");
          await once(signal, "abort");
          await env.clock.sleep(20);
          note("stopped");
        },
      };
      return { ...(instance as Renewable), number: () => number, part: { number } };
    });
    const request = () => {
      const response = new EventEmitter() as ServerResponse;
      registry.handle({} as IncomingMessage, response);
      return response;
    };
    const { number, part } = registry;
    await registry.ready();
    const stop = new AbortController();
    const running = registry.run(stop.signal);
    const slow = request();
    assert.deepEqual(calls.splice(0), ["ready 1", "run 1", "handle 1"]);

    steps[0]?.();
    request();
    await env.clock.sleep(100);
    assert.deepEqual(calls.splice(0), [
      "end streams 1",
      "ready 2",
      "handle 2",
      "stopped 1",
      "run 2",
    ]);
    assert.deepEqual([number(), part.number], [2, 2]);
    const commits = await Promise.allSettled(stores.map((store) => store.transact(async () => {})));
    assert.deepEqual(
      commits.map(({ status }) => status),
      ["rejected", "fulfilled"],
    );

    slow.emit("close");
    stop.abort();
    await running;
    await registry.close();
    assert.deepEqual(calls, ["close 1", "stopped 2", "close 2"]);
  }));
