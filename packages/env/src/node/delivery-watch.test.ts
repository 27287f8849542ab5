import { equal } from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DeliveryWatch } from "./delivery-watch.ts";

const onLinux = { skip: process.platform !== "linux" && "needs Linux" };

test(
  "a write that never completes is delivering only while its client reads",
  onLinux,
  async (t) => {
    const server = createServer();
    const watch = new DeliveryWatch(server, 3_600_000);
    await once(server.listen(0, "127.0.0.1"), "listening");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [socket] = (await once(server, "connection")) as [Socket];
    t.after(() => {
      socket.destroy();
      client.destroy();
      server.close();
    });
    const bytes = 64 * 1024 * 1024;
    socket.write(Buffer.alloc(bytes));
    for (const isReading of [true, false, true]) {
      while (watch.isDelivering(socket) !== isReading && socket.writableLength > 0) {
        if (isReading) client.read();
        await watch.sample();
        await setImmediate(undefined, { signal: t.signal });
      }
      equal(socket.writableLength, bytes);
    }
  },
);
