# One image for every role. Build it in a clone:
#
#   docker build -f Containerfile -t sampan .
#   podman build -t sampan .
#
# BASE must be Debian 12 with Node 20.19 or later and npm.
ARG BASE=docker.io/library/node:20-bookworm-slim

# The workspaces' manifests without their sources, so that a source change reuses the install.
FROM ${BASE} AS manifests
COPY packages /src/packages
RUN find /src/packages -mindepth 2 -maxdepth 2 ! -name package.json -exec rm -r {} +

# The libraries that run in production, at the versions in the lock file.
FROM ${BASE} AS libraries
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev --ignore-scripts --no-update-notifier --cache /tmp/npm \
 && rm -rf /tmp/npm node_modules/.bin node_modules/@sampan node_modules/sampan \
 && find node_modules -type d \( -name test -o -name tests -o -name __tests__ \) \
      -prune -exec rm -r {} + \
 && find node_modules -type f \( -name '*.map' -o -name '*.ts' -o -name '*.[cm]ts' \) -delete

FROM ${BASE} AS addon
RUN apt-get update \
 && apt-get install -y --no-install-recommends g++ librocksdb-dev \
 && apt-get clean
WORKDIR /src
COPY --from=libraries /src/node_modules/node-api-headers node_modules/node-api-headers
COPY packages/rocksdb/*.mjs ./
COPY packages/rocksdb/native native
RUN node build.mjs

# The same files as in the npm package: the compiled workspaces and the portal's bundle.
FROM ${BASE} AS program
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
COPY --from=manifests /src/packages packages
RUN npm ci --include=dev --ignore-scripts --no-update-notifier --cache /tmp/npm && rm -r /tmp/npm
COPY . .
RUN node tools/bootstrap.mjs prepare \
 && mkdir -p /out/packages/cli \
 && cp -r dist package.json LICENSE /out \
 && cp -r packages/cli/bin /out/packages/cli \
 && cp -r docs /out \
 && find /out -name '*.d.ts' -delete \
 && chmod -R a+rX /out

FROM ${BASE}
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      ca-certificates librocksdb7.8 \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/log/apt \
 && groupadd --gid 65532 sampan \
 && useradd --no-log-init --uid 65532 --gid 65532 --home-dir /tmp --shell /usr/sbin/nologin sampan \
 && install -d -o 65532 -g 65532 -m 700 /var/lib/sampan \
 && ln -s /opt/sampan/packages/cli/bin/sampan.cjs /usr/local/bin/sampan \
 && ln -s /opt/sampan/packages/cli/bin/dfget.cjs /usr/local/bin/dfget
COPY --from=libraries /src/node_modules /opt/sampan/node_modules
COPY --from=addon /src/build /opt/sampan/dist/node_modules/@sampan/rocksdb/build
COPY --from=program /out /opt/sampan
LABEL org.opencontainers.image.title="Sampan" org.opencontainers.image.licenses="Apache-2.0"
ENV SAMPAN_DATA=/var/lib/sampan
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["sampan"]
CMD ["up", "--listen", ":8080"]
