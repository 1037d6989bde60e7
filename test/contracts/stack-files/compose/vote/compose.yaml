version: "3.9"
services:
  vote:
    image: dockersamples/examplevotingapp_vote
    ports: ["5000:80"]
    networks: [frontend]
    deploy:
      mode: replicated
      replicas: 6
      endpoint_mode: vip
      labels: [app=vote]
      placement:
        constraints: [node.role == worker, "node.labels.zone != b"]
        preferences: [{spread: node.labels.zone}]
        max_replicas_per_node: 2
      update_config: {parallelism: 2, delay: 10s, failure_action: rollback, monitor: 60s, max_failure_ratio: 0.3, order: start-first}
      rollback_config: {parallelism: 0, order: stop-first}
      restart_policy: {condition: on-failure, delay: 5s, max_attempts: 3, window: 120s}
      resources:
        limits: {cpus: '0.50', memory: 50M, pids: 100}
        reservations: {cpus: '0.25', memory: 20M, generic_resources: [{discrete_resource_spec: {kind: ssd, value: 2}}]}
  redis:
    image: redis:alpine
    networks: [frontend]
networks:
  frontend: {driver: overlay, driver_opts: {encrypted: "true"}}
