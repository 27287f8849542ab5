// Loads the parts of retention, restores, deltas and the proxy cache that a registry loads on first use.
// A simulation imports this first, because reading a module takes real time and a seed would not replay.

import "./remote/proxy-cache/proxy-cache.api.ts";
import "./delivery/deltas/deltas.ts";
import "./delivery/retention/execution.job.ts";
import "./projects/undo/plans/deletions.store.ts";
import "./projects/undo/plans/restore.job.ts";
import "./projects/undo/projects/revival.ts";
import "./projects/undo/restore/artifact.ts";
import "./projects/undo/restore/warnings.ts";
