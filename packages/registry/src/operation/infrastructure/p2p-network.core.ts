// Merges the reports of several supernodes. A node connects to all of them, and each counts only the
// traffic of its own blobs.

import type {
  ApiP2pDownload,
  ApiP2pNode,
  ApiP2pStatus,
  ApiP2pTraffic,
  ApiSupernodeReport,
  ApiSupernodeState,
} from "../../base/index.ts";

export interface Reading extends Omit<ApiSupernodeState, "status"> {
  readonly report?: ApiSupernodeReport;
}

export interface P2pNetwork {
  readonly status: ApiP2pStatus;
  readonly nodes: readonly ApiP2pNode[];
  readonly downloads: readonly ApiP2pDownload[];
}

interface Counted {
  readonly received_bytes: ApiP2pTraffic;
}

export function mergeReadings(all: readonly Reading[]): P2pNetwork {
  // Two URLs may lead to one supernode.
  const keys = all.map(({ url, report }) =>
    report ? `${report.supernode.id} ${report.supernode.address}` : url,
  );
  const readings = all.filter((_, at) => keys.indexOf(keys[at]) === at);
  const reports = readings.flatMap(({ report }) => report ?? []);
  const nodes = merged(
    reports.flatMap((report) => report.nodes),
    (node) => node.id,
    (a, b) => (a.connected === b.connected ? a.last_seen > b.last_seen : a.connected),
  );
  // After a failover, two supernodes list the same blob.
  const downloads = merged(
    reports.flatMap((report) => report.downloads),
    (download) => download.digest,
    (a, b) => (a.downloading_nodes - b.downloading_nodes || a.nodes - b.nodes) > 0,
  );
  const connected = nodes.filter((node) => node.connected).length;
  const totals = {
    connected_nodes: connected,
    disconnected_nodes: nodes.length - connected,
    blobs: downloads.length,
    active_downloads: downloads.reduce((sum, each) => sum + each.downloading_nodes, 0),
    received_bytes: trafficOf(reports.map((report) => report.supernode)),
    ...originBytesOf(reports),
  };
  const own = readings.find(({ url }) => url === undefined)?.report;
  const supernodes = readings.map(({ report, ...state }) =>
    report ? { ...state, status: report.supernode } : state,
  );
  const status = {
    ...(own && { supernode: own.supernode }),
    supernodes,
    ...(reports.length > 0 && { totals }),
  };
  return { status, nodes, downloads };
}

/** A sum without some supernode's part would understate the load on the origin. */
function originBytesOf(reports: readonly ApiSupernodeReport[]): { origin_bytes?: number } {
  const known = reports.flatMap(({ supernode }) => supernode.origin_bytes ?? []);
  if (known.length < reports.length) return {};
  return { origin_bytes: known.reduce((sum, bytes) => sum + bytes, 0) };
}

/** Keeps the preferred item of each key, with the traffic of all and any field that it lacks. */
function merged<Item extends Counted>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  isPreferred: (item: Item, other: Item) => boolean,
): Item[] {
  const byKey = new Map<string, Item>();
  for (const item of items) {
    const other = byKey.get(keyOf(item));
    const kept = other === undefined || isPreferred(item, other) ? item : other;
    byKey.set(
      keyOf(item),
      other ? { ...other, ...item, ...kept, received_bytes: trafficOf([item, other]) } : item,
    );
  }
  return [...byKey.values()];
}

function trafficOf(items: readonly Counted[]): ApiP2pTraffic {
  const sum = (part: keyof ApiP2pTraffic) =>
    items.reduce((total, item) => total + item.received_bytes[part], 0);
  return {
    from_peers: sum("from_peers"),
    from_supernode: sum("from_supernode"),
    from_source: sum("from_source"),
  };
}
