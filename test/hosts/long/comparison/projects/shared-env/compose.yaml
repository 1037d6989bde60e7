# The application and its database share an env file, so one edit replaces both.
x-life:
  steps: [variable]
services:
  db:
    image: postgres:16
    restart: always
    env_file: app.env
    volumes: ['./postgres:/var/lib/postgresql/data']
    healthcheck: { test: probe, interval: 5s, retries: 2, start_period: 30s, start_interval: 2s }
  web:
    image: example/blog
    restart: always
    env_file: app.env
    ports: ['${PORTS}0:8000']
    depends_on:
      db: { condition: service_healthy }
