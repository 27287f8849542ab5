// etcd as Debian packages it. It acknowledges a write after syncing it on a majority of its
// members.

import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { isInstalled } from "#harness/command";
import type { Command } from "../harness/process.ts";
import { startGroup } from "../harness/process-group.ts";
import type { KvContender } from "../kv/comparison.ts";

interface Member {
  readonly name: string;
  readonly clients: string;
  readonly peers: string;
}

export function createEtcd(memberCount: number): KvContender {
  // A member's addresses are stored in its data, so a restart must reuse them.
  let chosen: Promise<readonly Member[]> | null = null;
  return {
    name: "etcd",
    missing: () =>
      isInstalled("etcd")
        ? null
        : "etcd: apt-get install etcd-server, which may start a service: systemctl disable --now etcd",
    start: async (directory) => {
      chosen ??= chooseMembers(memberCount);
      const members = await chosen;
      const commands = members.map((member) => commandOf(member, members, directory));
      return startGroup("etcd", commands);
    },
    compact: async ({ url }) => {
      const { revision } = await callGateway(`${url}/v3/maintenance/status`, {});
      await callGateway(`${url}/v3/kv/compaction`, { revision, physical: true });
    },
  };
}

/** Returns the header of the response. */
async function callGateway(url: string, request: object): Promise<{ revision: string }> {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${url} returned ${response.status}: ${text}`);
  return JSON.parse(text).header;
}

async function chooseMembers(count: number): Promise<Member[]> {
  const members: Member[] = [];
  while (members.length < count) {
    members.push({
      name: `bench-${members.length + 1}`,
      clients: `http://${await freeAddress()}`,
      peers: `http://${await freeAddress()}`,
    });
  }
  return members;
}

function commandOf(member: Member, members: readonly Member[], directory: string): Command {
  const options = {
    name: member.name,
    "data-dir": join(directory, `etcd-${member.name}`),
    "listen-client-urls": member.clients,
    "advertise-client-urls": member.clients,
    "listen-peer-urls": member.peers,
    "initial-advertise-peer-urls": member.peers,
    "initial-cluster": members.map(({ name, peers }) => `${name}=${peers}`).join(","),
    // A fast machine fills the default of 2 GiB during the warm-up.
    "quota-backend-bytes": 8 * 2 ** 30,
    logger: "zap",
    "log-level": "error",
  };
  return {
    name: "etcd",
    file: "etcd",
    args: Object.entries(options).map(([name, value]) => `--${name}=${value}`),
    url: member.clients,
    readyPath: "/health",
  };
}
