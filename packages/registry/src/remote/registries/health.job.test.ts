// Health checks of remote registries, and the binding of a password to its registry's URL.

import assert from "node:assert/strict";
import test from "node:test";
import type { Env } from "@sampan/env";
import { type AuthWorld, withAuth } from "../../access/auth/testing/auth-world.ts";
import { openSecret, sealSecret } from "../../access/keys/sealed-secrets.ts";
import { loop } from "../../base/meta/loop.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { value } from "../../base/meta/testing/meta-world.ts";
import { askAll, createRemoteHealth } from "./health.job.ts";
import { pingRemote } from "./ping.ts";
import {
  createRemoteRegistry,
  findRemoteRegistry,
  type RemoteRegistryFields,
} from "./remote-registries.store.ts";
import { login, type OtherRegistry, withOther } from "./testing/other-registry.ts";

const by = { actor: "admin", nowMs: 0 };

function fieldsOf(
  { url }: Pick<OtherRegistry, "url">,
  name: string,
): Omit<RemoteRegistryFields, "clientCertificate"> {
  const type = "docker-registry" as const;
  return { name, description: "", type, url, insecure: false, caCertificate: "", login: null };
}

async function isHealthy({ store }: AuthWorld, id: number): Promise<boolean | undefined> {
  const snapshot = await store.snapshot();
  return (await findRemoteRegistry(snapshot, id).finally(() => snapshot.release()))?.isHealthy;
}

test("a round notes who does not answer any more, and who does again", () =>
  withAuth(async (world) => {
    const { env, store } = world;
    await withOther(async (other) => {
      const sealed = await sealSecret(env, store, { secret: login.secret, address: other.url });
      const guarded = { user: login.user, secret: value(sealed) };
      const fields = { ...fieldsOf(other, "guarded"), login: guarded };
      const { id } = value(await createRemoteRegistry(store, { fields, ...by }));
      const gone = fieldsOf({ url: "http://127.0.0.1:1" }, "gone");
      const away = value(await createRemoteRegistry(store, { fields: gone, ...by }));
      const round = () => askAll(env, store, new AbortController().signal);
      await round();
      assert.deepEqual(
        [await isHealthy(world, id), await isHealthy(world, away.id)],
        [true, false],
      );
      other.state = "broken";
      await round();
      assert.equal(await isHealthy(world, id), false);
      other.state = "guarded";
      await round();
      assert.equal(await isHealthy(world, id), true);
    });
  }));

/** Timers run a hundred times faster. */
const hasty = ({ clock, ...env }: Env): Env => ({
  ...env,
  clock: { ...clock, timer: (ms, fire) => clock.timer(ms / 100, fire) },
});

test("one that never answers is given up", () =>
  withAuth(({ env }) =>
    withOther(async (other) => {
      other.state = "silent";
      const target = { ...fieldsOf(other, "silent"), credentials: null };
      assert.match(
        (await pingRemote(hasty(env), target)) ?? "",
        /did not respond within 10 seconds/,
      );
    }),
  ));

test("the end of the process is not waited for by a round", () =>
  withAuth(({ env, store }) =>
    withOther(async (other) => {
      other.state = "silent";
      value(await createRemoteRegistry(store, { fields: fieldsOf(other, "silent"), ...by }));
      const stop = new AbortController();
      const { spec } = createRemoteHealth(env, { store });
      const running = runLoops(env, [loop({ ...spec, delayMs: 0 })], stop.signal);
      while (other.logins.length === 0) await new Promise((resolve) => setImmediate(resolve));
      stop.abort();
      await running;
    }),
  ));

test("a sealed secret opens for its own address alone, and only whole", () =>
  withAuth(async ({ env, store }) => {
    const address = "https://one.example";
    const seal = async () =>
      value(await sealSecret(env, store, { secret: "späte Öffnung", address }));
    const sealed = await seal();
    assert.notEqual(await seal(), sealed, "two of the same do not look the same");
    const open = (text: string, where: string) =>
      openSecret(store, { sealed: text, address: where });
    assert.equal(await open(sealed, address), "späte Öffnung");
    assert.equal(await open(sealed, "https://two.example"), null);
    assert.equal(await open(sealed.slice(0, -4), address), null);
    assert.equal(await open("", address), null);
  }));
