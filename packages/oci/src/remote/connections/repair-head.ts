// Removes the header lines that curl ignores, but that Node's parser rejects even when lenient.

import type { Socket } from "node:net";

/** The parser's errors that `repairHead` can prevent. */
export const repairableCodes: readonly (string | null)[] = [
  "HPE_INVALID_HEADER_TOKEN",
  "HPE_UNEXPECTED_CONTENT_LENGTH",
];

/** Drops invalid names and exact repetitions from the next response head, if it fits the limit. */
export function repairHead(socket: Socket, bytesMax: number): void {
  // A socket with a reused read buffer emits its data without pushing it.
  const emit: (event: string | symbol, ...args: unknown[]) => boolean = socket.emit.bind(socket);
  let text = "";
  socket.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (event !== "data") return emit(event, ...args);
    text += (args[0] as Buffer).toString("latin1");
    const end = text.search(/\r?\n\r?\n/);
    if (end < 0 && text.length <= bytesMax) return true;
    socket.emit = emit;
    if (end >= 0) {
      const [status, ...lines] = text.slice(0, end).split(/\r?\n/);
      const valid = new Set(lines.filter((line) => /^[\w!#$%&'*+.^`|~-]+:/.test(line)));
      text = [status, ...valid].join("\r\n") + text.slice(end);
    }
    return emit("data", Buffer.from(text, "latin1"));
  };
}
