// `sampan artifact list|show|convert|delete`: the images, charts, models and other artifacts in a repository.

import { formatBytes } from "@sampan/env/parse";
import { artifactRoute } from "@sampan/registry/api";
import { type ApiArtifact, modelType } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { artifactPages, listedWord, withoutZeroTimes } from "./client/artifacts.ts";
import { peek, printRows } from "./client/lists.ts";
import { parseArtifact } from "./client/names.ts";
import { printDone, printObject, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";
import { confirmDeletion, runningLines } from "./in-use.ts";
import { convertVerb, lazyPullText } from "./lazy-pull.ts";
import { modelFacts, modelVerbs, typeName } from "./models.ts";
import { runningColumn, whereText } from "./running/running-text.ts";
import { scanOf, scanText, shortScanText } from "./scanning/severity.ts";
import { shortSignatureText, signatureFacts, signersText } from "./signing/signature-text.ts";
import {
  type DeleteOptions,
  permanentOption,
  prepareUndo,
  rejectIfDeleted,
  warnOfHeld,
} from "./trash/notices.ts";

const artifactWord = {
  "<ARTIFACT>": "PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
} as const;
const withAll = {
  with_tag: true,
  with_label: true,
  with_accessory: true,
  with_scan_overview: true,
  with_running: true,
};
const withDetails = { ...withAll, with_signature: true, with_lazy_pull: true };

/** These columns need a flag, because scripts may read the default ones by position. */
const wideColumns = {
  VULNERABILITIES: (artifact: Partial<ApiArtifact>) => shortScanText(scanOf(artifact)),
  SIGNATURES: ({ signatures }: Partial<ApiArtifact>) => shortSignatureText(signatures),
};

/** Returns the API's names of a type. A config such as `vnd.acme.model.config.v1+json` is a MODEL. */
function parseType(text: string): string[] {
  const type = text
    .trim()
    .toUpperCase()
    .replace(/^(IMAGE|CHART|MODEL)S$/, "$1");
  if (/^[\w.-]+$/.test(type)) return type === "MODEL" ? [modelType, type] : [type];
  throw new CommandFailure(
    `invalid --type "${text}": expected one type, such as image or model`,
    2,
  );
}

async function* ofTypes(
  pages: AsyncIterable<readonly Partial<ApiArtifact>[]>,
  types: readonly string[],
): AsyncGenerator<readonly Partial<ApiArtifact>[]> {
  for await (const page of pages) yield page.filter(({ type = "" }) => types.includes(type));
}

const list = verb<{ wide?: boolean; type?: string[] }>({
  name: "list",
  words: listedWord,
  description: "List the artifacts in a repository. The newest come first.",
  options: [
    { flags: "--type <TYPE>", means: "only this type: image, chart, model, …", parse: parseType },
    { flags: "--wide", means: "also show the results of scans and who signed" },
  ],
  quiet: "the digests",
  notes: "If nodes report their containers, the column RUNNING shows where an image runs.",
  examples: ["sampan artifact list team-a/app", "sampan artifact list team-a/app --wide"],
  async run(call, name) {
    const isWide = call.options.wide === true;
    const query = isWide ? withDetails : { ...withAll, with_signature: false };
    const { type: types } = call.options;
    const q = types && `type={${types.join(" ")}}`;
    const pages = artifactPages(call.server, name, { ...query, q });
    // The server applies no filter to an artifact that is named by its tag or digest.
    const [first = [], all] = await peek(types === undefined ? pages : ofTypes(pages, types));
    await printRows(call, all, {
      plural: `artifacts${types === undefined ? "" : " of this type"} in ${name}`,
      name: ({ digest }) => digest,
      columns: {
        TAGS: tagsOf,
        TYPE: typeName,
        SIZE: ({ size }) => (size === undefined ? undefined : formatBytes(size)),
        PUSHED: ({ push_time }) => wholeSeconds(push_time),
        LABELS: labelsOf,
        ...(isWide ? wideColumns : {}),
        ...(first.some(({ running }) => running !== undefined) ? runningColumn : {}),
        // The full digest comes last, so that it can be copied even if a narrow terminal wraps it.
        DIGEST: ({ digest }) => digest,
      },
    });
  },
});

const show = verb({
  name: "show",
  words: artifactWord,
  description: "Show an artifact. For an AI model, also show its parameters and pull command.",
  examples: ["sampan artifact show team-a/app:1.0"],
  async run(call, name) {
    const artifact = await readArtifact(call.server, name);
    printObject(call, {
      title: name,
      facts: {
        digest: artifact.digest,
        type: typeName(artifact),
        "media type": artifact.manifest_media_type,
        size: artifact.size === undefined ? undefined : formatBytes(artifact.size),
        tags: tagsOf(artifact),
        labels: labelsOf(artifact),
        pushed: wholeSeconds(artifact.push_time),
        pulled: wholeSeconds(artifact.pull_time),
        running: whereText(artifact.running),
        // The config of an Ollama model names a platform that means nothing.
        platforms: artifact.model === undefined ? platformsOf(artifact) : undefined,
        "signed by": signersText(artifact.signatures) ?? accessoriesOf(artifact, "signature"),
        ...signatureFacts(artifact.signatures),
        vulnerabilities: scanText(scanOf(artifact)),
        sbom: accessoriesOf(artifact, "sbom"),
        estargz:
          artifact.lazy_pull && lazyPullText(artifact.lazy_pull, artifact.repository_name ?? ""),
        ...(await modelFacts(artifact, name, call.server)),
      },
      json: withoutZeroTimes(artifact),
    });
  },
});

const remove = verb<DeleteOptions>({
  name: "delete",
  words: artifactWord,
  description: "Delete an artifact and all its tags.",
  options: [permanentOption, yesOption],
  notes: "To delete only a tag: sampan tag delete",
  examples: ["sampan artifact delete team-a/app:1.0 --yes"],
  async run(call, name) {
    const named = parseArtifact(name, call.server.url);
    await rejectIfDeleted(call, name, () =>
      call.server.ask(`GET ${artifactRoute}`, { params: named }),
    );
    const artifact = await readArtifact(call.server, name);
    const tags = tagsOf(artifact);
    const undo = await prepareUndo(call, named.project);
    // The tag may move while the prompt is open.
    const confirmed = { ...named, reference: artifact.digest ?? named.reference };
    const withTags = tags === "" ? "" : ` and its tags (${tags})`;
    await confirmDeletion(call, `${artifact.digest}${withTags} will be deleted.${undo.notice}`, {
      running: await runningLines(
        call.server.ask(`GET ${artifactRoute}/in-use`, { params: confirmed }),
      ),
      isNeeded: tags !== "" || call.options.permanent === true,
    });
    const { body } = await call.server.demand(`DELETE ${artifactRoute}`, {
      params: confirmed,
      query: { permanent: call.options.permanent },
    });
    const others = tags.split(" ").filter((tag) => tag !== "" && tag !== named.reference);
    const noun = others.length === 1 ? "tag" : "tags";
    const text = `deleted ${name}${others.length === 0 ? "" : ` with the ${noun} ${others.join(" ")}`}`;
    printDone(call, { text, json: { digest: artifact.digest, tags: tags.split(" ") } });
    warnOfHeld(call, body);
    const { project, repository, reference } = named;
    undo.print(`${project}/${repository}${reference.includes(":") ? "@" : ":"}${reference}`);
  },
});

export const artifactNoun: Noun = {
  name: "artifact",
  description:
    "List, copy, convert and delete artifacts. An artifact is an image, an index, a chart, an AI " +
    "model or any other OCI content.",
  verbs: [list, show, ...modelVerbs, convertVerb, remove],
};

async function readArtifact(server: ServerClient, name: string): Promise<Partial<ApiArtifact>> {
  const { body } = await server.demand(`GET ${artifactRoute}`, {
    params: parseArtifact(name, server.url),
    query: withDetails,
  });
  return body;
}

function tagsOf({ tags }: Partial<ApiArtifact>): string {
  return (tags ?? []).map(({ name }) => name).join(" ");
}

/** Returns the platform of an image, or the platforms of an index's images. */
function platformsOf({ references, extra_attrs: config = {} }: Partial<ApiArtifact>): string {
  const platforms = (references ?? []).map(({ platform }) => platform ?? {});
  const own = {
    os: config["os"],
    architecture: config["architecture"],
    variant: config["variant"],
  };
  return (platforms.length > 0 ? platforms : [own])
    .map(({ os, architecture, variant }) => [os, architecture, variant])
    .map((parts) => parts.filter((part) => typeof part === "string" && part !== "").join("/"))
    .filter((platform) => platform !== "")
    .join(" ");
}

/** Returns the subtypes of one kind of accessory: `cosign` for the type `signature.cosign`. */
function accessoriesOf({ accessories }: Partial<ApiArtifact>, kind: string): string {
  return (accessories ?? [])
    .filter(({ type }) => type.startsWith(`${kind}.`))
    .map(({ type }) => type.slice(kind.length + 1))
    .join(" ");
}

function labelsOf({ labels }: Partial<ApiArtifact>): string {
  return (labels ?? []).map(({ name }) => name).join(" ");
}
