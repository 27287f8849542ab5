// A small FTP server for tests, which serves the files of a source.

import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { fileAt, readRange } from "../conformance.ts";
import type { FileSource } from "../file-source.ts";
import { listenLocally, timeOfVersion } from "./served-files.ts";

export interface ServedFtpOptions {
  /** Sees every command first. If it returns a reply, the command is not run. */
  readonly intercept?: (line: string) => string | undefined;
  /** The LIST output of each directory. */
  readonly listings?: Readonly<Record<string, string>>;
}

/** Returns the server's URL without a final slash. */
export async function serveFtp(
  t: TestContext,
  source: FileSource,
  { intercept, listings }: ServedFtpOptions = {},
): Promise<string> {
  const serve = async (control: Socket): Promise<void> => {
    const reply = (text: string) => control.write(`${text}\r\n`);
    const passive = createServer((socket) => socket.on("error", () => {}));
    t.after(() => void passive.close());
    let data: Promise<Socket[]> = Promise.resolve([]);
    let offset = 0;
    let directory = "";
    const send = async (content: Uint8Array | string): Promise<string> => {
      reply("150 sending");
      (await data)[0]?.end(content);
      return "226 sent";
    };
    const answer = async (line: string): Promise<string> => {
      const [, command = "", argument = ""] = /^(\w+) ?(.*)$/.exec(line) ?? [];
      if (command === "USER") return "331 password required";
      if (command === "CWD") directory = argument;
      if (["PASS", "TYPE", "CWD"].includes(command)) return "230 done";
      if (command === "LIST") return await send(listings?.[directory] ?? "");
      if (command === "REST") {
        offset = Number(argument);
        return "350 restarting";
      }
      if (command === "EPSV") {
        data = once(passive, "connection");
        return `229 passive (|||${(await listenLocally(passive)).split(":")[1]}|)`;
      }
      if (!["SIZE", "MDTM", "RETR"].includes(command)) return "502 not implemented";
      const file = fileAt(`${base}/${argument}`);
      const info = await source.stat(file, new AbortController().signal);
      if (!info.ok) return "550 no such file";
      if (command === "SIZE") return `213 ${info.value.bytes}`;
      const time = timeOfVersion(info.value.version).toISOString();
      if (command === "MDTM") return `213 ${time.replace(/\D/g, "").slice(0, 14)}`;
      return await send(await readRange(source, file, info.value, { start: offset, end: null }));
    };
    reply("220 ready");
    for await (const line of createInterface({ input: control }).on("error", () => {})) {
      reply(intercept?.(line) ?? (await answer(line)));
    }
  };
  const server = createServer({ noDelay: true }, (control) => {
    control.on("error", () => {});
    t.after(() => void control.destroy());
    serve(control).catch(() => control.destroy());
  });
  t.after(() => void server.close());
  const base = `ftp://${await listenLocally(server)}`;
  return base;
}
