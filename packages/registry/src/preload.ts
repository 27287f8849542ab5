// Loads the parts of retention, restores and the proxy cache that a registry loads on first use. A simulation
// imports this first, because reading a module takes real time and a seed would not replay.

import "../features/proxy-cache/proxy-cache.api.ts";
import "../features/retention/execution.job.ts";
import "../features/trash/plans/deletions.store.ts";
import "../features/trash/plans/restore.job.ts";
import "../features/trash/projects/revival.ts";
import "../features/trash/restore/artifact.ts";
import "../features/trash/restore/warnings.ts";
