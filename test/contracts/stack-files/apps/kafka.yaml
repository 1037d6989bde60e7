version: "3.8"
services:
  controller:
    image: apache/kafka:3.9.0
    hostname: "controller-{{.Task.Slot}}"
    environment: &kafka
      KAFKA_PROCESS_ROLES: controller
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
    networks: { kafka: { aliases: [controllers] } }
    deploy:
      replicas: 3
      endpoint_mode: dnsrr
      placement:
        max_replicas_per_node: 1
        preferences: [{ spread: node.labels.zone }]
  broker:
    image: apache/kafka:3.9.0
    environment: { <<: *kafka, KAFKA_PROCESS_ROLES: broker, KAFKA_LOG_RETENTION_BYTES: 1_073_741_824 }
    networks: [kafka]
    stop_grace_period: 2m
    deploy:
      replicas: 3
      rollback_config: { parallelism: 0, order: stop-first }
      update_config:
        parallelism: 1
        delay: 30s
        monitor: 1m30s
        failure_action: rollback
        max_failure_ratio: 0.1
networks:
  kafka:
    driver_opts: { encrypted: "true", com.docker.network.driver.mtu: 1400 }
    ipam:
      config: [{ subnet: 10.77.0.0/24 }]
