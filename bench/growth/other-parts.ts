// The commands of the key-value store and the swarm that do bulk work. Each starts its own servers.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { createSampanKv } from "../contenders/sampan-kv.ts";
import { joinToken, startAgent, startSupernode } from "../p2p/local-nodes.ts";
import type { Call } from "./call.ts";
import { prepareCommand } from "./commands.ts";

const valueBytes = 128 * 1024;
const fileBytes = 4096;

const kvScan: Call = {
  name: "kv scan, binary values",
  isBulk: true,
  async prepare(on, round) {
    const node = round.use(await createSampanKv("raw").start(join(on.directory, "kv")));
    const pd = `--pd ${new URL(node.url).host} --raw`;
    for (let at = 0; at < 2 * on.scale; at++) {
      const pair = [Buffer.from(`key-${at}`), randomBytes(valueBytes)].map((it) =>
        it.toString("hex"),
      );
      await prepareCommand(on, `kv put ${pair.join(" ")} --hex ${pd}`)();
    }
    const run = prepareCommand(on, `kv scan ${pd}`);
    return async () => (await run()).length;
  },
};

const getTree: Call = {
  name: "get --recursive, small files through an agent",
  isBulk: true,
  async prepare(on, round) {
    const names = Array.from({ length: 5 * on.scale }, (_, at) => `file-${at}`);
    const origin = createServer(({ url = "" }, response) => {
      const links = () => names.map((name) => `<a href="${name}">${name}</a>`).join("\n");
      const body = url.endsWith("/") ? links() : url.padEnd(fileBytes);
      const type = url.endsWith("/") ? "text/html" : "application/octet-stream";
      response.writeHead(200, { "content-type": type, "content-length": body.length, etag: '"1"' });
      response.end(body);
    });
    await once(origin.listen(0, "127.0.0.1"), "listening");
    round.defer(() => origin.close().closeAllConnections());
    const [directory, supernode] = [join(on.directory, "supernode"), await freeAddress()];
    round.use(await startSupernode(directory, supernode));
    const token = joinToken(join(directory, "data"));
    const agent = round.use(await startAgent(join(on.directory, "agent"), { supernode, token }));
    const url = `http://127.0.0.1:${(origin.address() as AddressInfo).port}/files/`;
    const flags = `--agent ${new URL(agent.url).host} --max-files ${names.length} --no-progress`;
    const run = prepareCommand(on, `get ${url} -r -O ${join(on.directory, "files")} ${flags}`);
    return () => run().then(() => names.length);
  },
};

export const otherPartCalls: readonly Call[] = [kvScan, getTree];
