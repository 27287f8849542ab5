// The parts of Kubernetes' objects that the checks read.

import { loadAll, YAML11_SCHEMA } from "js-yaml";

export type Labels = Readonly<Record<string, string>>;

export interface Manifest {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Labels;
    readonly annotations?: Labels;
  };
  readonly data?: Labels;
  readonly stringData?: Labels;
  readonly spec?: Spec;
}

/** The fields of all kinds together. */
interface Spec {
  readonly template?: { readonly metadata?: { readonly labels?: Labels }; readonly spec: Pod };
  readonly selector?: Labels | { readonly matchLabels: Labels };
  readonly strategy?: { readonly type: string };
  readonly serviceName?: string;
  readonly secretName?: string;
  readonly volumeClaimTemplates?: readonly Manifest[];
  readonly type?: string;
  readonly ports?: readonly ServicePort[];
}

interface ServicePort {
  readonly name?: string;
  readonly port: number;
  readonly targetPort?: string | number;
}

export interface Pod {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly Container[];
  readonly volumes?: readonly ({ readonly name: string } & Readonly<Record<string, unknown>>)[];
  readonly securityContext?: SecurityContext;
  readonly serviceAccountName?: string;
  readonly hostNetwork?: boolean;
  readonly hostPID?: boolean;
  readonly hostIPC?: boolean;
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
  readonly ports?: readonly { name?: string; containerPort: number; hostPort?: number }[];
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly readOnly?: boolean;
  }[];
  readonly securityContext?: SecurityContext;
}

interface SecurityContext {
  readonly runAsNonRoot?: boolean;
  readonly runAsUser?: number;
  readonly privileged?: boolean;
  readonly allowPrivilegeEscalation?: boolean;
  readonly readOnlyRootFilesystem?: boolean;
  readonly seccompProfile?: { readonly type: string };
  readonly capabilities?: { readonly add?: readonly string[]; readonly drop?: readonly string[] };
}

/** An object that runs pods. */
export interface Workload {
  readonly manifest: Manifest;
  readonly labels: Labels;
  readonly pod: Pod;
  /** Includes the init containers. */
  readonly containers: readonly Container[];
}

/** Reads YAML 1.1, as Kubernetes does. Throws on a duplicate key, which Helm would accept. */
export function parseManifests(text: string): Manifest[] {
  return loadAll(text, { schema: YAML11_SCHEMA }).flatMap(
    (each) => (each as Manifest | null) ?? [],
  );
}

export function workloadsOf(manifests: readonly Manifest[]): Workload[] {
  return manifests.flatMap((manifest) => {
    const template = manifest.spec?.template;
    if (template === undefined) return [];
    const pod = template.spec;
    const containers = [...(pod.initContainers ?? []), ...pod.containers];
    return { manifest, labels: template.metadata?.labels ?? {}, pod, containers };
  });
}

/** The keys that `sampan kubernetes create-secrets` writes, by its flag. */
const generatedKeys: Readonly<Record<string, readonly string[]>> = {
  "--admin": ["admin-password"],
  "--p2p-keys": ["authority.crt", "authority.key", "defaults-version", "join.key", "signing.key"],
  "--preheat": ["token"],
  "--control": ["token"],
  "--reporter": ["token"],
  "--store-tls": ["ca.crt", "tls.crt", "tls.key"],
};

/** Returns the keys of each Secret that a Job creates, by the Secret's name. */
export function generatedSecrets(manifests: readonly Manifest[]): Map<string, readonly string[]> {
  const commands = fieldsNamed<string[]>("args", manifests);
  const args = commands.find((each) => each.includes("create-secrets")) ?? [];
  return new Map(
    args.flatMap((arg) => {
      const [flag = "", name = ""] = arg.split("=");
      const keys = generatedKeys[flag];
      return keys === undefined ? [] : [[name, keys] as const];
    }),
  );
}

export function titleOf(manifest: Manifest): string {
  return `${manifest.kind} ${manifest.metadata.name}`;
}

/** Returns the values of all fields with this name, at any depth. */
export function fieldsNamed<Field>(name: string, within: unknown): Field[] {
  if (typeof within !== "object" || within === null) return [];
  return Object.entries(within).flatMap(([key, value]) =>
    key === name ? [value as Field] : fieldsNamed<Field>(name, value),
  );
}
