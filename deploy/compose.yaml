# A registry with its portal, built from this clone. See docs/guides/deployment.md.
name: sampan

services:
  registry:
    image: localhost/sampan
    pull_policy: never
    build:
      context: ..
      dockerfile: Containerfile
    # Without TLS, passwords travel in clear text, so only this machine can connect.
    ports:
      - "127.0.0.1:8080:8080"
    # A variable without a value is taken from the shell, or from a .env file beside this one.
    environment:
      SAMPAN_ADMIN_PASSWORD:
      SAMPAN_ADVISORY_FEED:
      SAMPAN_EXTERNAL_URL:
      SAMPAN_TRUSTED_PROXIES:
    volumes:
      - data:/var/lib/sampan
    read_only: true
    tmpfs:
      - /tmp
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    restart: unless-stopped
    # Longer than drainTimeout, so that running pushes can finish.
    stop_grace_period: 40s
    healthcheck:
      test:
        - CMD
        - node
        - -e
        - fetch('http://127.0.0.1:8081/readyz').then(({ok})=>process.exit(Number(!ok)))
      interval: 30s
      start_period: 30s

volumes:
  data:
