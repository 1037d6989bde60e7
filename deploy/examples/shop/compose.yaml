x-app: &app
  build: .
  environment:
    PGHOST: db
    PGUSER: shop
    PGPASSWORD: ${PASSWORD:?set it in .env}
    REDIS_HOST: redis
  depends_on:
    db: { condition: service_healthy }
    redis: { condition: service_healthy }
    migrate: { condition: service_completed_successfully }

services:
  web:
    <<: *app
    restart: unless-stopped
    ports: ["${PORT:-8080}:8000"]
    healthcheck:
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/8000"]
      interval: 5s
      start_period: 1m

  worker:
    <<: *app
    command: [python, worker.py]
    restart: unless-stopped

  migrate:
    <<: *app
    command: [python, migrate.py]
    depends_on:
      db: { condition: service_healthy }

  db:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${PASSWORD:?set it in .env}
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      # Over TCP, because the temporary server of the first start already answers on the socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop]
      interval: 5s
      start_period: 1m
    stop_grace_period: 1m

  redis:
    image: redis:7
    command: [redis-server, --appendonly, "yes", --appendfsync, always]
    restart: unless-stopped
    volumes:
      - queue:/data
    healthcheck:
      test: redis-cli ping | grep PONG
      interval: 5s
      start_period: 1m

volumes:
  data:
  queue:
