import assert from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import { type Api, check } from "../../../access/api/testing/api-world.ts";
import { app, pushContent } from "../../../access/api/testing/content.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { readUpdateTimes, updateTimesConsumer } from "./update-times.store.ts";

const path = "/api/v2.0/projects/library/repositories/app";

async function consumeEvents({ store }: Api) {
  await store.transact(async (transaction) => {
    const rows = await transaction.scan(outboxRows.range(), { limit: 100 });
    for (const { key } of rows) transaction.delete(key);
    const events = rows.map(({ value }, seq) => ({ ...outboxRows.decode(value), seq }));
    await updateTimesConsumer.handle(transaction, events.filter(updateTimesConsumer.wants));
  });
}

check("a repository's update time advances with every change, and goes with it", async (api) => {
  const push = (bytes: string, tag: string) =>
    pushContent(api, { config: { mediaType: mediaTypes.ociConfig, bytes } }, [tag]);
  const updateTime = async () => {
    await consumeEvents(api);
    return (await api.call(`GET ${path}`)).json.update_time;
  };
  await push("{}", "1");
  const newest = await push("{ }", "prod");
  const changes = {
    "a moved tag": () => push("{}", "prod"),
    "a deleted artifact": () => api.call(`DELETE ${path}/artifacts/${newest.digest}`),
    "a new tag": () => api.call(`POST ${path}/artifacts/1/tags`, { body: { name: "2" } }),
    "a deleted tag": () => api.call(`DELETE ${path}/artifacts/1/tags/2`),
    "a description": () => api.call(`PUT ${path}`, { body: { description: "new" } }),
  };
  for (const [name, change] of Object.entries(changes)) {
    const before = await updateTime();
    await change();
    assert.ok((await updateTime()) > before, name);
  }
  await api.call(`DELETE ${path}`);
  await consumeEvents(api);
  assert.deepEqual(await withSnapshot(api.store, (reader) => readUpdateTimes(reader, [app])), [0]);
});
