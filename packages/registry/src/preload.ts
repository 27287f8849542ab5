// Loads the parts that simulations use and that a registry loads on first use. Reading a module takes
// real time, so without this the first seed of a process would not replay.

import "./remote/proxy-cache/proxy-cache.api.ts";
import "./delivery/deltas/deltas.ts";
import "./delivery/retention/execution.job.ts";
import "./delivery/webhooks/payloads.ts";
import "./delivery/webhooks/request.ts";
import "./delivery/webhooks/turns.store.ts";
import "./projects/undo/plans/deletions.store.ts";
import "./projects/undo/plans/restore.job.ts";
import "./projects/undo/projects/revival.ts";
import "./projects/undo/restore/artifact.ts";
import "./projects/undo/restore/warnings.ts";
