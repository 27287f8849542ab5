// Finds the logins with which the kubelet would now pull a pod's image. Nothing is stored.

import { readFile } from "node:fs/promises";
import type { Env } from "@sampan/env";
import { type Auths, loginsFor, parseJson } from "./auths.ts";
import { type AccountOf, askProviders, type ProviderPaths } from "./credential-providers.ts";
import { type NamespaceApi, openNamespace } from "./kubernetes-api.ts";
import type { Login, Pod } from "./lazy-node.ts";

export interface Kubelet {
  readonly kubeconfig: string;
  /** The paths at which it looks for the node's own logins. */
  readonly dockerConfigs: readonly string[];
  readonly providers: ProviderPaths | null;
}

interface PodResource {
  readonly metadata?: { readonly name: string; readonly uid: string };
  readonly spec?: {
    readonly imagePullSecrets?: readonly { readonly name?: string }[];
    readonly serviceAccountName?: string;
  };
}

interface Secret {
  readonly data?: Readonly<Record<string, string>>;
}

/** Returns the logins for `REGISTRY/REPOSITORY`. Throws an IoError if a failure leaves none. */
export async function findPodLogins(
  env: Env,
  { dockerConfigs, kubeconfig, providers }: Kubelet,
  pod: Pod,
  repository: string,
): Promise<Login[]> {
  const api = await openNamespace(env, kubeconfig, pod.namespace);
  const failures: unknown[] = [];
  const skip = (error: unknown): null => {
    failures.push(error);
    return null;
  };
  try {
    const found = (await api.call<PodResource>(["pods", pod.name]).catch(skip)) ?? {};
    const logins: Login[] = [];
    for (const { name } of found.spec?.imagePullSecrets ?? []) {
      if (name)
        logins.push(
          ...loginsIn((await api.call<Secret>(["secrets", name]).catch(skip)) ?? {}, repository),
        );
    }
    for (const path of dockerConfigs) {
      const file = parseJson<{ auths?: Auths }>(await readFile(path).catch(() => ""));
      if (file === null) continue;
      logins.push(...loginsFor(file.auths ?? {}, repository));
      // The kubelet uses only the first file.
      break;
    }
    const provided = providers && askProviders(providers, repository, accountOf(api, found));
    logins.push(...((await provided?.catch(skip)) ?? []));
    if (logins.length === 0 && failures.length > 0) throw failures[0];
    return logins;
  } finally {
    api.close();
  }
}

function accountOf(api: NamespaceApi, { metadata, spec }: PodResource): AccountOf {
  return async (audience) => {
    if (!spec?.serviceAccountName) return null;
    const path = ["serviceaccounts", spec.serviceAccountName];
    const account = await api.call<{ metadata?: { annotations?: Record<string, string> } }>(path);
    const boundObjectRef = {
      apiVersion: "v1",
      kind: "Pod",
      name: metadata?.name,
      uid: metadata?.uid,
    };
    const issued = await api.call<{ status: { token: string } }>([...path, "token"], {
      apiVersion: "authentication.k8s.io/v1",
      kind: "TokenRequest",
      spec: { audiences: [audience], boundObjectRef },
    });
    return (
      issued && { token: issued.status.token, annotations: account?.metadata?.annotations ?? {} }
    );
  };
}

export function loginsIn({ data }: Secret, repository: string): Login[] {
  const file = (name: string) => Buffer.from(data?.[name] ?? "", "base64");
  const auths =
    parseJson<{ auths?: Auths }>(file(".dockerconfigjson"))?.auths ??
    parseJson<Auths>(file(".dockercfg"));
  return loginsFor(auths ?? {}, repository);
}
