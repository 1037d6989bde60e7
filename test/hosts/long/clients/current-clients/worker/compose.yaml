services:
  worker:
    image: busybox
    command: sh -c 'trap "exit 0" TERM; while true; do echo "$$QUEUE"; sleep 0.2 & wait; done'
    env_file: [{ path: worker.env }, { path: local.env, required: false }]
    depends_on: { queue: { condition: service_healthy } }
    develop: { watch: [{ action: sync, path: ./source, target: /source }] }
  queue:
    image: busybox
    command: sleep 1000
    init: true
    healthcheck: { test: 'true', interval: 500ms }
