// Finds references to objects, keys, volumes, ports and pods that a release does not have.

import {
  fieldsNamed,
  generatedSecrets,
  type Labels,
  type Manifest,
  titleOf,
  type Workload,
  workloadsOf,
} from "./manifests.ts";

interface Reference {
  readonly kind: string;
  readonly name: string;
  /** The keys of a Secret or ConfigMap, or the port of a Service. */
  readonly parts?: readonly (string | number)[];
}

interface Source {
  readonly name?: string;
  readonly secretName?: string;
  readonly key?: string;
  readonly items?: readonly { readonly key: string }[];
}

/** What the user provides, which values/ names `my-…`, and what every namespace has. */
const provided = /^(my-|kube-root-ca\.crt$)/;

/** Returns one line for each dangling reference, and for each name that is invalid or repeated. */
export function referenceProblems(manifests: readonly Manifest[]): string[] {
  const workloads = workloadsOf(manifests);
  const titles = manifests.map(titleOf);
  return manifests.flatMap((manifest, index) => {
    const own = workloads.find((workload) => workload.manifest === manifest);
    const problems = [
      ...referencesOf(manifest).flatMap((reference) => missing(reference, manifests)),
      ...selectorProblems(manifest, own === undefined ? workloads : [own]),
      ...(own === undefined ? [] : podProblems(own)),
    ];
    if (titles.indexOf(titleOf(manifest)) !== index) problems.push("is defined twice");
    if (!/^[a-z][a-z0-9-]{0,62}$/.test(manifest.metadata.name)) problems.push("is not a DNS label");
    return problems.map((problem) => `${titleOf(manifest)}: ${problem}`);
  });
}

function referencesOf({ spec }: Manifest): Reference[] {
  const named = (field: string, kind: string): Reference[] =>
    fieldsNamed<string>(field, spec).map((name) => ({ kind, name }));
  const sources = (fields: readonly string[], kind: string): Reference[] =>
    fields
      .flatMap((field) => fieldsNamed<Source>(field, spec))
      .map(({ name, secretName, key, items = [] }) => ({
        kind,
        name: secretName ?? name ?? "",
        parts: key === undefined ? items.map((item) => item.key) : [key],
      }));
  return [
    ...sources(["secret", "secretKeyRef", "secretRef"], "Secret"),
    ...sources(["configMap", "configMapKeyRef", "configMapRef"], "ConfigMap"),
    ...named("secretName", "Secret"),
    ...named("claimName", "PersistentVolumeClaim"),
    ...named("serviceAccountName", "ServiceAccount"),
    ...named("serviceName", "Service"),
    ...fieldsNamed<{ name: string; port: { number: number } }>("service", spec).map(
      ({ name, port }) => ({ kind: "Service", name, parts: [port.number] }),
    ),
    ...fieldsNamed<{ name: string; port: number }[]>("backendRefs", spec)
      .flat()
      .map(({ name, port }) => ({ kind: "Service", name, parts: [port] })),
  ];
}

function missing({ kind, name, parts = [] }: Reference, manifests: readonly Manifest[]): string[] {
  if (provided.test(name)) return [];
  const isIssued = manifests.some(
    (it) => it.kind === "Certificate" && it.spec?.secretName === name,
  );
  if (kind === "Secret" && isIssued) return [];
  const generated = kind === "Secret" ? generatedSecrets(manifests).get(name) : undefined;
  if (generated !== undefined) return lacking({ kind, name, parts }, generated);
  const target = manifests.find((it) => it.kind === kind && it.metadata.name === name);
  if (target === undefined) return [`there is no ${kind} ${name}`];
  const present = [
    ...Object.keys({ ...target.data, ...target.stringData }),
    ...(target.spec?.ports ?? []).map(({ port }) => port),
  ];
  return lacking({ kind, name, parts }, present);
}

function lacking(
  { kind, name, parts }: Required<Reference>,
  present: readonly (string | number)[],
): string[] {
  return parts.filter((it) => !present.includes(it)).map((it) => `${kind} ${name} has no ${it}`);
}

function selectorProblems({ kind, spec }: Manifest, workloads: readonly Workload[]): string[] {
  if (spec?.selector === undefined || kind.endsWith("Monitor")) return [];
  const wanted = Object.entries(
    fieldsNamed<Labels>("matchLabels", spec.selector)[0] ?? spec.selector,
  );
  const selected = workloads.filter(({ labels }) => wanted.every(([k, v]) => labels[k] === v));
  if (selected.length === 0) return ["selects no pod"];
  return selected.flatMap((workload) =>
    (spec.ports ?? []).flatMap(({ port, targetPort }) =>
      portProblems(targetPort ?? port, workload),
    ),
  );
}

function podProblems(workload: Workload): string[] {
  const { manifest, pod, containers } = workload;
  const volumes = [
    ...(pod.volumes ?? []).map(({ name }) => name),
    ...(manifest.spec?.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name),
  ];
  return [
    ...(pod.volumes ?? [])
      .filter((volume, at) => Object.keys(volume).length !== 2 || volumes.indexOf(volume.name) < at)
      .map(({ name }) => `the volume ${name} must be defined once, with one source`),
    ...containers
      .flatMap((container) => container.volumeMounts ?? [])
      .filter(({ name }) => !volumes.includes(name))
      .map(({ name }) => `there is no volume ${name}`),
    ...["httpGet", "tcpSocket"]
      .flatMap((probe) => fieldsNamed<{ port: string | number }>(probe, containers))
      .flatMap(({ port }) => portProblems(port, workload)),
  ];
}

function portProblems(wanted: string | number, { manifest, pod, containers }: Workload): string[] {
  // On the host's network, a declared port would keep a second pod off the node.
  if (pod.hostNetwork && typeof wanted === "number") return [];
  const ports = containers.flatMap((container) => container.ports ?? []);
  const exists = ports.some((port) => port.name === wanted || port.containerPort === wanted);
  return exists ? [] : [`${titleOf(manifest)} has no port ${wanted}`];
}
