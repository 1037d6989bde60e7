name: supabase
services:
  studio:
    image: supabase/studio:20241202-71e5240
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://studio:3000/api/profile').then((r) => {if (r.status !== 200) throw new Error(r.status)})"]
      timeout: 10s
      interval: 5s
      retries: 3
    depends_on:
      analytics: { condition: service_healthy }
    environment:
      STUDIO_PG_META_URL: http://meta:8080
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      AUTH_JWT_SECRET: ${JWT_SECRET}
      NEXT_PUBLIC_ENABLE_LOGS: true
  kong:
    image: kong:2.8.1
    restart: unless-stopped
    # https://unix.stackexchange.com/a/294837
    entrypoint: bash -c 'eval "echo \"$$(cat ~/temp.yml)\"" > ~/kong.yml && /docker-entrypoint.sh kong docker-start'
    ports:
      - ${KONG_HTTP_PORT:-8000}:8000/tcp
      - ${KONG_HTTPS_PORT:-8443}:8443/tcp
    depends_on:
      analytics: { condition: service_healthy }
    volumes:
      - ./files/prometheus.yml:/home/kong/temp.yml:ro,z
  auth:
    image: supabase/gotrue:v2.164.0
    depends_on:
      db: { condition: service_healthy }
      analytics: { condition: service_healthy }
    environment:
      GOTRUE_DB_DATABASE_URL: postgres://supabase_auth_admin:${DB_PASSWORD}@${POSTGRES_HOST:-db}:${POSTGRES_PORT:-5432}/postgres
      GOTRUE_DISABLE_SIGNUP: ${DISABLE_SIGNUP:-false}
      GOTRUE_SMTP_ADMIN_EMAIL: ${MAIL_FROM}
      GOTRUE_JWT_EXP: ${JWT_EXPIRY:-3600}
  meta:
    image: supabase/postgres-meta:v0.84.2
    environment: { PG_META_PORT: 8080, PG_META_DB_HOST: "${POSTGRES_HOST:-db}" }
  analytics:
    image: supabase/logflare:1.4.0
    healthcheck: { test: ["CMD", "curl", "http://localhost:4000/health"], timeout: 5s, interval: 5s, retries: 10 }
    ports: [4000:4000]
    depends_on: { db: { condition: service_healthy } }
  db:
    image: supabase/postgres:15.6.1.146
    healthcheck: { test: pg_isready -U postgres -h localhost, interval: 5s, timeout: 5s, retries: 10 }
    command: [postgres, -c, config_file=/etc/postgresql/postgresql.conf, -c, log_min_messages=fatal]
    volumes:
      - ./volumes/db/data:/var/lib/postgresql/data:Z
      - db-config:/etc/postgresql-custom
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      JWT_EXP: ${JWT_EXPIRY:-3600}
  vector:
    image: timberio/vector:0.28.1-alpine
    volumes: ["${DOCKER_SOCKET_LOCATION:-/var/run/docker.sock}:/var/run/docker.sock:ro,z"]
    command: ["--config", "/etc/vector/vector.yml"]
    security_opt: ["label=disable"]
volumes:
  db-config:
