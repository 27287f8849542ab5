// Asks several servers the same question without waiting for one that is silent. A server behind a
// link that drops packets causes no error, so asking in turn would cost a timeout for each.

import type { Clock } from "@sampan/env";

/** After this long without a response, the next server is asked too. */
const staggerMs = 250;

/**
 * Returns the first answer that is not null, or null once every server has responded or failed.
 * `ask` returns null if the server does not know yet, and such a server is asked again for as long
 * as another one is silent. It returns `failed` to give up on the server, and throws to give up.
 */
export function firstAnswer<Server, Answer extends object>(
  clock: Clock,
  servers: readonly Server[],
  ask: (server: Server) => Promise<Answer | "failed" | null>,
): Promise<Answer | null> {
  if (servers.length === 0) return Promise.resolve(null);
  let started = 0;
  let unheard = servers.length;
  let isOver = false;

  return new Promise((resolve, reject) => {
    const start = (index: number): void => {
      const server = servers[index];
      if (isOver || index < started || server === undefined) return;
      started += 1;
      poll(server, () => start(index + 1)).catch((error: unknown) => {
        isOver = true;
        reject(error);
      });
    };

    const poll = async (server: Server, startNext: () => void): Promise<void> => {
      const stagger = clock.timer(staggerMs, startNext);
      let answer = await ask(server).finally(() => stagger.cancel());
      unheard -= 1;
      while (answer === null || answer === "failed") {
        if (unheard === 0) break;
        startNext();
        if (answer === "failed") return;
        await clock.sleep(staggerMs);
        if (isOver) return;
        answer = await ask(server);
      }
      isOver = true;
      resolve(answer === "failed" ? null : answer);
    };

    start(0);
  });
}
