# An error tracker in the manner of Sentry: many services from few templates.
x-restart-policy: &restart_policy
  restart: unless-stopped
x-depends_on-healthy: &healthy { condition: service_healthy }
x-depends_on-default: &started { condition: service_started }
x-healthcheck-defaults: &checks
  interval: "${HEALTHCHECK_INTERVAL:-30s}"
  timeout: "${HEALTHCHECK_TIMEOUT:-1m30s}"
  retries: ${HEALTHCHECK_RETRIES:-10}
  start_period: "${HEALTHCHECK_START_PERIOD:-10s}"
x-web-defaults: &web
  <<: *restart_policy
  image: "${TRACKER_IMAGE:-getsentry/sentry:24.11.1}"
  depends_on:
    redis: *healthy
    kafka: *healthy
    postgres: *healthy
    memcached: *started
    smtp: *started
  entrypoint: "/etc/sentry/entrypoint.sh"
  command: ["run", "web"]
  environment:
    PYTHONUSERBASE: "/data/custom-packages"
    SENTRY_CONF:
    SENTRY_EVENT_RETENTION_DAYS:
    COMPOSE_PROFILES:
  volumes:
    - "tracker-data:/data"
    - "./geoip:/geoip:ro"
services:
  smtp:
    <<: *restart_policy
    image: registry.gitlab.com/egos-tech/smtp
    hostname: "${MAIL_HOST:-}"
  memcached:
    <<: *restart_policy
    image: "memcached:1.6.26-alpine"
    command: ["-I", "${MAX_ITEM_SIZE:-1M}"]
    healthcheck: { <<: *checks, test: echo stats | nc 127.0.0.1 11211 }
  redis:
    <<: *restart_policy
    image: "redis:6.2.14-alpine"
    healthcheck:
      <<: *checks
      test: redis-cli ping | grep PONG
    ulimits: { nofile: { soft: 10032, hard: 10032 } }
  postgres:
    <<: *restart_policy
    image: "postgres:14.11"
    healthcheck: { <<: *checks, test: ["CMD-SHELL", "pg_isready -U ${POSTGRES_USER:-postgres}"] }
    command: [postgres, -c, "max_connections=${POSTGRES_MAX_CONNECTIONS:-100}"]
    environment: { POSTGRES_HOST_AUTH_METHOD: "trust" }
  kafka:
    <<: *restart_policy
    image: "confluentinc/cp-kafka:7.6.1"
    environment:
      KAFKA_PROCESS_ROLES: "broker,controller"
      KAFKA_CONTROLLER_QUORUM_VOTERS: "1001@127.0.0.1:29093"
      KAFKA_LOG_RETENTION_HOURS: "24"
      KAFKA_MESSAGE_MAX_BYTES: "50000000"
    ulimits: { nofile: { soft: 4096, hard: 4096 } }
    healthcheck: { <<: *checks, test: ["CMD-SHELL", "nc -z localhost 9092"], interval: 10s }
  web:
    <<: *web
    ulimits: { nofile: { soft: 4096, hard: 4096 } }
    healthcheck: { <<: *checks, test: ["CMD", "/bin/bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/9000"] }
  cron: { <<: *web, command: run cron }
  worker: { <<: *web, command: run worker }
  events-consumer: { <<: *web, command: run consumer ingest-events --consumer-group ingest-consumer, profiles: [errors-only, feature-complete] }
  cleanup:
    <<: *web
    command: '"0 0 * * * gosu sentry sentry cleanup --days $SENTRY_EVENT_RETENTION_DAYS"'
  nginx:
    <<: *restart_policy
    ports: ["${BIND:-9000}:80/tcp"]
    image: "nginx:1.25.4-alpine"
    depends_on: [web]
volumes:
  tracker-data:
    external: true
