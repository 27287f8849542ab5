// etcd as Debian packages it. It acknowledges a write after syncing it on a majority of its
// members.

import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { isInstalled } from "#clients/command";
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
  };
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
