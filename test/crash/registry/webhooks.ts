// `npm run crash -- webhooks`: one target is down during 1,000 pushes and a kill of the registry,
// while another is live. The registry is killed again while it sends the backlog. Both targets must
// receive every push in order, and the live one all of them before the other comes up.

import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { freePort } from "@sampan/env/testing/ports";
import { waitFor } from "../../harness/wait.ts";
import { digestOf, imageOf, manifestMediaType } from "../content.ts";
import { Registry, seriesOf } from "./single-registry.ts";

const pushesCount = 1_000;
const waitMsMax = 300_000;
const retryMsMax = 8_000;

export const runWebhookSeries = seriesOf("webhooks", runRound);

async function runRound(directory: string, seed: number, notes: string[]): Promise<string[]> {
  const random = createSimulatedRandom(seed, "webhooks");
  const live = await createTarget();
  const down = await createTarget();
  await live.listen();
  const registry = new Registry(directory, { SAMPAN_WEBHOOK_ALLOW: "127.0.0.1" });
  try {
    await registry.restart();
    const policy = {
      name: "ci",
      enabled: true,
      event_types: ["PUSH_ARTIFACT"],
      targets: [down, live].map(({ address }) => ({ type: "http", address })),
    };
    const policies = "/api/v2.0/projects/library/webhook/policies";
    const headers = { "content-type": "application/json" };
    const saving = { headers, body: Buffer.from(JSON.stringify(policy)) };
    await registry.send({ method: "POST", path: policies, ...saving });
    const config = Buffer.from("{}");
    const digest = digestOf(config);
    const upload = `/v2/library/app/blobs/uploads/?digest=${digest}`;
    await registry.send({ method: "POST", path: upload, body: config });
    const { bytes: body } = imageOf({ digest, bytes: config.length }, []);

    const killAt = 1 + random.int(pushesCount - 1);
    for (let n = 0; n < pushesCount; n += 1) {
      if (n === killAt) await registry.restart();
      const path = `/v2/library/app/manifests/v${n}`;
      const headers = { "content-type": manifestMediaType };
      await registry.send({ method: "PUT", path, headers, body });
    }
    const lagMs = await live.until(pushesCount);
    notes.push(`killed after ${killAt} of ${pushesCount} pushes`);
    notes.push(`the live target had all of them ${lagMs} ms after the last push`);

    await down.listen();
    // On a slow machine the backoff has grown to minutes by now. Saving the policy ends it.
    const isRetried = (await down.until(1, retryMsMax).catch(() => null)) !== null;
    if (!isRetried) await registry.send({ method: "PUT", path: `${policies}/1`, ...saving });
    notes.push(`the other resumed ${isRetried ? "by itself" : "when the policy was saved"}`);
    await down.until(1 + random.int(pushesCount / 2));
    await registry.restart();
    const restMs = await down.until(pushesCount);
    notes.push(`killed again in the backlog; the rest arrived in ${restMs} ms`);
    notes.push(
      `repeated requests: ${live.repeats()} to the live target, ${down.repeats()} to the other`,
    );
    return [...live.findings("the live target"), ...down.findings("the target that was down")];
  } finally {
    await registry.kill();
    live.close();
    down.close();
  }
}

async function createTarget() {
  const port = await freePort();
  /** The tags in their order of arrival, without immediate repeats of a delivery. */
  const tags: string[] = [];
  let lastId: unknown = null;
  let repeats = 0;
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => null);
    if (body === null) return;
    const id = request.headers["x-sampan-delivery"];
    if (id === lastId) repeats += 1;
    else tags.push(JSON.parse(body).event_data.resources[0].tag);
    lastId = id;
    response.end();
  });
  return {
    address: `http://127.0.0.1:${port}/`,
    listen: () => once(server.listen(port, "127.0.0.1"), "listening"),
    close: () => void server.close(),
    repeats: () => repeats,
    /** Waits for this many pushes, and returns how long that took. */
    async until(count: number, limitMs = waitMsMax): Promise<number> {
      const startMs = performance.now();
      await waitFor(`a target to receive ${count} pushes`, () => tags.length, {
        until: (received) => received >= count,
        timeoutMs: limitMs,
        pollMs: 10,
      });
      return Math.round(performance.now() - startMs);
    },
    findings(name: string): string[] {
      const wrong = tags.findIndex((tag, n) => tag !== `v${n}`);
      return [
        ...(wrong === -1 ? [] : [`${name} received ${tags[wrong]} in place of v${wrong}`]),
        ...(repeats <= 2 ? [] : [`${name} received ${repeats} repeats after two kills`]),
      ];
    },
  };
}
