// Runs each workload before it is measured, so that V8 has compiled the code that it uses.

export interface WarmUp {
  /** Repeats `round` on each server in turn, for the same time and at least once, up to `roundsMax`. */
  run<Server>(
    work: string,
    servers: readonly Server[],
    round: (server: Server) => unknown,
    roundsMax?: number,
  ): Promise<void>;
  /** The duration for each workload that has been warmed up. */
  readonly seconds: Readonly<Record<string, number>>;
}

export const warmUpSecondsDefault = 60;
/** A server's later workloads share most of their code with its first, and need less time. */
const laterDivisor = 6;

export function createWarmUp(
  firstSeconds: number,
  nowMs: () => number = () => performance.now(),
): WarmUp {
  const warm = new Set<unknown>();
  const seconds: Record<string, number> = {};
  return {
    seconds,
    async run(work, servers, round, roundsMax = Number.POSITIVE_INFINITY) {
      const areWarm = servers.every((server) => warm.has(server));
      const duration = areWarm ? Math.ceil(firstSeconds / laterDivisor) : firstSeconds;
      seconds[work] = duration;
      console.error(`${work}: warming up for ${duration} s`);
      for (const server of servers) {
        const endMs = nowMs() + duration * 1000;
        let rounds = 0;
        do await round(server);
        while (++rounds < roundsMax && nowMs() < endMs);
        const leftSeconds = Math.ceil((endMs - nowMs()) / 1000);
        if (leftSeconds <= 0) warm.add(server);
        seconds[work] = Math.min(seconds[work], duration - leftSeconds);
      }
    },
  };
}
