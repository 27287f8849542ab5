// One request and its response, on a link that was opened for that purpose.

import { type Env, IoError } from "@sampan/env";
import type { ControlMessage } from "./codec.ts";
import type { Link } from "./link.ts";
import type { MessageOf, MessageType } from "./messages.ts";

const responseMs = 10_000;

/** The link must have a receiver. Throws IoError `refused` with the reason if the link closes first. */
export async function request<Type extends MessageType>(
  { clock }: Pick<Env, "clock">,
  link: Link,
  message: ControlMessage,
  responseType: Type,
): Promise<MessageOf<Type>> {
  const timer = clock.timer(responseMs, () => link.close("timed out waiting for a response"));
  try {
    return await new Promise<MessageOf<Type>>((resolve, reject) => {
      link.intercept?.(responseType, resolve);
      void link.closed.then((reason) => reject(new IoError("refused", reason)));
      link.send(message);
    });
  } finally {
    timer.cancel();
  }
}
