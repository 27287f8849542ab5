// Starts and stops the processes of a cluster together, and sums their CPU time. Their memory is that of
// the largest.

import { type Command, type Memory, type Running, startServer } from "./process.ts";

/** The interface that a single process and a group share. */
export type Served = Pick<
  Running,
  "name" | "url" | "cpuSeconds" | "memory" | "startRecentPeak" | "stop"
>;

export interface Group extends Served {
  readonly members: readonly Running[];
}

/** Clients connect to the first command's URL. */
export async function startGroup(name: string, commands: readonly Command[]): Promise<Group> {
  const starts = await Promise.allSettled(commands.map(startServer));
  const members = starts.flatMap((start) => (start.status === "fulfilled" ? [start.value] : []));
  const stop = async (): Promise<void> => {
    await Promise.all(members.map((member) => member.stop()));
  };
  const failure = starts.find((start) => start.status === "rejected");
  if (failure !== undefined) {
    await stop();
    throw failure.reason;
  }
  const largest = (key: keyof Memory): number =>
    Math.max(...members.map((member) => member.memory()[key]));
  return {
    name,
    members,
    url: commands[0]?.url ?? "",
    cpuSeconds: () => members.reduce((sum, member) => sum + member.cpuSeconds(), 0),
    memory: () => ({ now: largest("now"), peak: largest("peak"), recent: largest("recent") }),
    startRecentPeak: () => {
      for (const member of members) member.startRecentPeak();
    },
    stop,
  };
}
