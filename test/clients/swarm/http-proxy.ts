// curl downloads through the HTTP proxy of two agents. Only the first one intercepts HTTPS.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, Need } from "../client.ts";
import { type Invitation, receivedBytes, startAgent } from "./cluster.ts";
import { authorization, type Sources } from "./dfget-sources.ts";

export const proxyNeeds: readonly Need[] = [{ command: "curl", packages: ["curl"] }];

export async function proxyChecks(
  { folder, atEnd }: Pick<Bench, "folder" | "atEnd">,
  sources: Sources,
  invitation: Invitation,
): Promise<Check[]> {
  const proxyCa = join(folder, "proxy-ca.crt");
  const key = join(folder, "proxy-ca.key");
  await run("openssl", [
    ...["req", "-x509", "-newkey", "rsa:2048", "-noenc", "-days", "1", "-subj", "/CN=Sampan proxy"],
    ...["-keyout", key, "-out", proxyCa, "-addext", "keyUsage=critical,keyCertSign"],
  ]);
  const output = join(folder, "curl.out");
  const start = async (name: string, settings: Readonly<Record<string, string>>) => {
    const address = await freeAddress();
    const environment = {
      ...sources.trust,
      ...settings,
      SAMPAN_PROXY_LISTEN: address,
      SAMPAN_PROXY_RULES: "127.0.0.1/*.iso, localhost/*.iso",
    };
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    atEnd(agent.stop);
    const flags = ["-q", "-fsS", "--proxy", address, "--noproxy", "", "-o", output];
    return {
      flags,
      agent,
      curl: async (...args: string[]) => {
        await run("curl", [...flags, ...args]);
        return await readFile(output);
      },
      sentBytes: async (route: string) => {
        const metrics = await (await fetch(`http://${agent.adminListen}/metrics`)).text();
        return Number(
          metrics.match(`proxy_sent_bytes_total\\{route="${route}"\\} (\\d+)`)?.[1] ?? 0,
        );
      },
    };
  };
  const [first, second] = await Promise.all([
    start("proxy-1", {
      SAMPAN_PROXY_INTERCEPT_HOSTS: "localhost",
      SAMPAN_PROXY_CA_CERT: proxyCa,
      SAMPAN_PROXY_CA_KEY: key,
    }),
    start("proxy-2", {}),
  ]);
  const content = randomBytes(3_000_001);
  for (const path of ["a.iso", "b.iso", "private/a.iso", "a.txt"]) await sources.put(path, content);
  const expect = (got: Buffer) => assert.ok(got.equals(content), "the content differs");
  const { http } = sources;
  const https = sources.urls.get("HTTPS");
  const originCa = sources.trust["NODE_EXTRA_CA_CERTS"] ?? "";

  return [
    {
      name: "curl through the proxy of two nodes reads one copy from the source, and resumes",
      run: async () => {
        expect(await first.curl(`${http}/a.iso`));
        expect(await second.curl(`${http}/a.iso`));
        const status = await second.agent.status();
        assert.ok(receivedBytes(status) >= content.length);
        assert.equal(status.receivedBytes.fromSource, 0);
        assert.ok((await sources.sentBytes("a.iso")) < content.length * 1.2);
        await writeFile(output, content.subarray(0, 1_000_000));
        expect(await second.curl("--continue-at", "-", `${http}/a.iso`));
        assert.equal(await second.sentBytes("swarm"), content.length * 2 - 1_000_000);
      },
    },
    {
      name: "curl through the proxy gets a cached private file only with credentials",
      run: async () => {
        const url = `${http}/private/a.iso`;
        expect(await first.curl("-H", `Authorization: ${authorization}`, url));
        await expectRefusal("curl", [...first.flags, url], { says: /error: 401/ });
      },
    },
    {
      name: "curl through the proxy is forwarded without a rule, and tunnelled without a CA",
      run: async () => {
        expect(await second.curl(`${http}/a.txt`));
        assert.equal(await second.sentBytes("forward"), content.length);
        expect(await second.curl("--cacert", originCa, `${https}/a.iso`));
        assert.ok((await second.sentBytes("tunnel")) > content.length);
      },
    },
    {
      name: "curl through the proxy gets HTTPS from the swarm if it trusts the operator's CA",
      run: async () => {
        const before = await first.sentBytes("swarm");
        expect(await first.curl("--cacert", proxyCa, `${https}/b.iso`));
        expect(await first.curl("--cacert", proxyCa, `${https}/a.txt`));
        assert.equal(await first.sentBytes("swarm"), before + content.length);
        const distrusting = [...first.flags, "--cacert", originCa, `${https}/b.iso`];
        await expectRefusal("curl", distrusting, { says: /certificate/ });
      },
    },
  ];
}
