// A client for the parts of the Kubernetes CRI (runtime.v1) that pull an image and run a pod. The
// messages are declared here by their field numbers.

import * as grpc from "@grpc/grpc-js";
import { fromJSON } from "@grpc/proto-loader";

export interface CriImage {
  readonly repoTags: readonly string[];
  readonly repoDigests: readonly string[];
}

export interface CriAuth {
  readonly username: string;
  readonly password: string;
}

export interface ImageService {
  /** Returns the pulled image's reference. Rejects with the runtime's error. */
  pull(image: string, auth: CriAuth | null): Promise<string>;
  /** Returns null if the image does not exist. */
  status(image: string): Promise<CriImage | null>;
  remove(image: string): Promise<void>;
  close(): void;
}

export interface RuntimeService {
  /** Starts a pod on the host's network, with one container. Returns a function that removes it. */
  runPod(pod: { namespace: string; name: string }, image: string): Promise<() => Promise<void>>;
  close(): void;
}

const text = (id: number) => ({ type: "string", id });
const texts = (id: number) => ({ rule: "repeated", type: "string", id }) as const;
const message = (type: string, id: number) => ({ type, id });
const method = (name: string) => ({
  requestType: `${name}Request`,
  responseType: `${name}Response`,
  comment: "",
});

const protocol: Parameters<typeof fromJSON>[0] = {
  nested: {
    runtime: {
      nested: {
        v1: {
          nested: {
            ImageService: {
              methods: {
                PullImage: method("PullImage"),
                ImageStatus: method("ImageStatus"),
                RemoveImage: method("RemoveImage"),
              },
            },
            RuntimeService: {
              methods: {
                RunPodSandbox: method("RunPodSandbox"),
                CreateContainer: method("CreateContainer"),
                StartContainer: method("StartContainer"),
                RemovePodSandbox: method("RemovePodSandbox"),
              },
            },
            Metadata: { fields: { name: text(1), uid: text(2), namespace: text(3) } },
            Namespaces: { fields: { network: { type: "int32", id: 1 } } },
            Security: { fields: { namespaces: message("Namespaces", 1) } },
            Linux: { fields: { security: message("Security", 2) } },
            Pod: { fields: { metadata: message("Metadata", 1), linux: message("Linux", 8) } },
            Container: {
              fields: { metadata: message("Metadata", 1), image: message("ImageSpec", 2) },
            },
            RunPodSandboxRequest: { fields: { pod: message("Pod", 1) } },
            RunPodSandboxResponse: { fields: { id: text(1) } },
            CreateContainerRequest: {
              fields: { id: text(1), container: message("Container", 2), pod: message("Pod", 3) },
            },
            CreateContainerResponse: { fields: { id: text(1) } },
            StartContainerRequest: { fields: { id: text(1) } },
            StartContainerResponse: { fields: {} },
            RemovePodSandboxRequest: { fields: { id: text(1) } },
            RemovePodSandboxResponse: { fields: {} },
            ImageSpec: { fields: { image: text(1) } },
            AuthConfig: { fields: { username: text(1), password: text(2) } },
            PullImageRequest: {
              fields: { image: message("ImageSpec", 1), auth: message("AuthConfig", 2) },
            },
            PullImageResponse: { fields: { imageRef: text(1) } },
            ImageStatusRequest: { fields: { image: message("ImageSpec", 1) } },
            ImageStatusResponse: { fields: { image: message("Image", 1) } },
            Image: { fields: { id: text(1), repoTags: texts(2), repoDigests: texts(3) } },
            RemoveImageRequest: { fields: { image: message("ImageSpec", 1) } },
            RemoveImageResponse: { fields: {} },
          },
        },
      },
    },
  },
};

const callTimeoutMs = 120_000;

type Call = (
  request: unknown,
  options: grpc.CallOptions,
  done: (error: grpc.ServiceError | null, response: unknown) => void,
) => void;

function connect(socket: string, service: string) {
  const definition = fromJSON(protocol, { keepCase: true, arrays: true })[`runtime.v1.${service}`];
  const Service = grpc.makeGenericClientConstructor(definition as grpc.ServiceDefinition, service);
  const client = new Service(`unix:${socket}`, grpc.credentials.createInsecure());
  const call = (name: string, request: unknown): Promise<Record<string, unknown>> =>
    new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + callTimeoutMs };
      const send = (client[name] as Call).bind(client);
      send(request, options, (error, response) => {
        if (error === null) resolve(response as Record<string, unknown>);
        else reject(error);
      });
    });
  return { call, client };
}

const nodeNamespace = 2;

export function connectRuntimeService(socket: string): RuntimeService {
  const { call, client } = connect(socket, "RuntimeService");
  return {
    async runPod(names, image) {
      const linux = { security: { namespaces: { network: nodeNamespace } } };
      const pod = { metadata: { ...names, uid: names.name }, linux };
      const { id } = await call("RunPodSandbox", { pod });
      const remove = async () => void (await call("RemovePodSandbox", { id }));
      try {
        const container = { metadata: { name: "app" }, image: { image } };
        await call("StartContainer", await call("CreateContainer", { id, container, pod }));
      } catch (error) {
        await remove();
        throw error;
      }
      return remove;
    },
    close: () => client.close(),
  };
}

export function connectImageService(socket: string): ImageService {
  const { call, client } = connect(socket, "ImageService");
  return {
    pull: async (image, auth) => {
      const answer = await call("PullImage", {
        image: { image },
        ...(auth === null ? {} : { auth }),
      });
      return String(answer["imageRef"]);
    },
    status: async (image) => {
      const { image: found } = await call("ImageStatus", { image: { image } });
      return (found ?? null) as CriImage | null;
    },
    remove: async (image) => void (await call("RemoveImage", { image: { image } })),
    close: () => client.close(),
  };
}
