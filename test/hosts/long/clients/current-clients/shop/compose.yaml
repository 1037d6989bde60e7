name: shop
services:
  web:
    image: busybox
    command: httpd -f -p 80 -h /site
    volumes: ['./site:/site:ro']
    ports: ['8090-8099:80']
    depends_on: { database: { condition: service_healthy }, migration: { condition: service_completed_successfully } }
    healthcheck: { test: wget -qO- localhost, interval: 500ms, retries: 20 }
  database:
    image: busybox
    command: sh -c 'cp /run/secrets/password /data/password; exec sleep 1000'
    stop_grace_period: 0s
    volumes: ['data:/data']
    secrets: [password]
    healthcheck: { test: [CMD, test, -s, /data/password], interval: 500ms, retries: 20 }
  cache:
    image: busybox
    command: sleep 1000
    stop_grace_period: 0s
    read_only: true
    tmpfs: ['/cache:size=1m']
    networks: { back: { aliases: [store] }, default: {} }
  worker:
    image: busybox
    command: sh -c 'trap "echo bye; exit 0" TERM; while true; do echo tick; sleep 0.2 & wait; done'
    configs: [settings]
    develop: { watch: [{ action: sync, path: ./source, target: /synced }] }
  migration:
    image: busybox
    command: sh -c 'echo migrated'
volumes: { data: {} }
networks: { back: {} }
configs: { settings: { content: level=debug } }
secrets: { password: { file: ./password } }
