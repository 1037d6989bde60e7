services:
  database:
    image: busybox
    command: sh -c 'cp /run/secrets/rows /data/rows && echo ready && exec sleep 1000'
    init: true
    volumes: ['data:/data']
    secrets: [rows]
    healthcheck: { test: [CMD, test, -s, /data/rows], interval: 500ms, retries: 40 }
    develop: { watch: [{ action: sync, path: ./source, target: /migrations }] }
volumes: { data: {} }
secrets: { rows: { file: ./rows } }
