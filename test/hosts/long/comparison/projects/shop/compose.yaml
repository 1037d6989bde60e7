# An application that hangs if it starts without its database.
x-life:
  steps: [away, upgrade, hang, reboot]
services:
  db:
    image: postgres:16
    restart: always
    volumes: ['rows:/var/lib/postgresql/data']
    healthcheck: { test: probe, interval: 5s, retries: 10 }
  web:
    image: example/shop
    restart: always
    ports: ['${PORTS}0:3000']
    healthcheck: { test: probe, interval: 5s, retries: 2, start_period: 30s, start_interval: 2s }
    depends_on:
      db: { condition: service_healthy }
    x-stand-in: { habits: [hangs-alone] }
volumes:
  rows:
