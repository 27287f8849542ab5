// Preloaded into a server's process. When the server has released the memory of its start, it sends
// a report to the parent process.

import { Session } from "node:inspector";
import { getHeapSpaceStatistics } from "node:v8";

export interface MemoryReport {
  /** The size of V8's young generation. */
  readonly youngBytes: number;
  /** The URLs of all loaded modules. */
  readonly modules: readonly string[];
}

// release-memory.ts closes its session when the garbage collection has finished.
const { disconnect } = Session.prototype;
Session.prototype.disconnect = function (this: Session): void {
  Session.prototype.disconnect = disconnect;
  this.disconnect();
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  const report: MemoryReport = { youngBytes: young?.space_size ?? Number.NaN, modules: modules() };
  process.send?.(report);
};

function modules(): string[] {
  const urls: string[] = [];
  const session = new Session();
  session.connect();
  // Enabling the debugger reports every script that is already loaded.
  session.on("Debugger.scriptParsed", ({ params }) => urls.push(params.url));
  session.post("Debugger.enable");
  session.disconnect();
  return urls;
}
