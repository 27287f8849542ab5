// Maps OCI charts to the files of a chart repository. FOLDER is empty, or ends with a slash:
//
//   FOLDERindex.yaml                          the charts in the repositories PROJECT/FOLDER**
//   FOLDERcharts/NAME-VERSION.tgz             PROJECT/FOLDERNAME:VERSION; with .prov, its provenance
//   FOLDERcharts/_VERSION/NAME-VERSION.tgz    the same, if the file name alone is ambiguous

import type { Descriptor, Manifest } from "@sampan/oci/model";
import { helmTypePrefix } from "../../base/index.ts";

/** The second type is that of Helm before 3.7. */
const archiveTypes = [`${helmTypePrefix}chart.content.v1.tar+gzip`, "application/tar+gzip"];

export interface ChartBlobs {
  readonly config: Descriptor;
  readonly archive: Descriptor;
  readonly provenance: Descriptor | undefined;
}

/** Returns null if the manifest is not a chart. */
export function chartBlobsOf(manifest: Manifest): ChartBlobs | null {
  if (manifest.type !== "image" || manifest.config.mediaType !== `${helmTypePrefix}config.v1+json`)
    return null;
  const { config, layers } = manifest;
  // Helm takes the last layer of each type from an OCI registry.
  const archive = layers.findLast(({ mediaType }) => archiveTypes.includes(mediaType));
  const provenance = layers.findLast(
    ({ mediaType }) => mediaType === `${helmTypePrefix}chart.provenance.v1.prov`,
  );
  return archive ? { config, archive, provenance } : null;
}

const versionGrammar =
  /^v?\d+(\.\d+){0,2}(-[a-zA-Z\d-]+(\.[a-zA-Z\d-]+)*)?(\+[a-zA-Z\d-]+(\.[a-zA-Z\d-]+)*)?$/;

/** A tag cannot have a plus sign, so Helm writes an underscore. Returns null for a tag such as `latest`. */
export function versionOf(tag: string): string | null {
  const version = tag.replace("_", "+");
  return versionGrammar.test(version) ? version : null;
}

export const isFullVersion = (version: string): boolean => /^v?\d+\.\d+\.\d+/.test(version);

export const chartNameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** The URL is relative, so Helm sends its credentials under any host name. */
export function urlOf(path: string, version: string): string {
  const name = chartNameOf(path);
  const urlWith = (part: string) =>
    `${path.slice(0, -name.length)}charts/${part}${name}-${version}.tgz`;
  return parseChartFile(urlWith(""))?.path === path ? urlWith("") : urlWith(`_${version}/`);
}

export interface ChartFile {
  /** The repository without its project. It is not validated. */
  readonly path: string;
  readonly tag: string;
  readonly part: "archive" | "provenance";
}

export function parseChartFile(url: string): ChartFile | null {
  const [, folder = "", stated, stem = "", prov] =
    /^(.+\/)?charts\/(?:_([^/]+)\/)?([^/]+)\.tgz(\.prov)?$/.exec(url) ?? [];
  const version = stated ?? /-(v?\d+\.\d+.*)/.exec(stem)?.[1];
  if (version === undefined || !stem.endsWith(`-${version}`) || versionOf(version) === null)
    return null;
  const path = folder + stem.slice(0, -version.length - 1);
  return { path, tag: version.replace("+", "_"), part: prov ? "provenance" : "archive" };
}
