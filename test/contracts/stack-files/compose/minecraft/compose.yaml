services:
  mc:
    image: itzg/minecraft-server
    tty: true
    stdin_open: true
    ports:
      - "25565:25565"
      - "19132-19133:19132-19133/udp"
    environment:
      EULA: "TRUE"
      MEMORY: 4G
      MOTD: "§6Welcome: §rto the server # 1"
      OPS: |-
        alice
        bob
      ENABLE_ROLLING_LOGS: on
      SEED: 0123
      VIEW: 0x10
    volumes:
      # attach the relative directory 'data' to the container's /data path
      - ./data:/data
    mem_limit: 5g
    memswap_limit: 6gb
    cpus: 2.5
    cpuset: 0,1
    stop_grace_period: 1m
    ulimits:
      nproc: 65535
      nofile:
        soft: 20000
        hard: 40000
    logging:
      driver: json-file
      options:
        max-size: 10m
        max-file: 3
  backups:
    image: itzg/mc-backup
    environment:
      BACKUP_INTERVAL: "2h"
      RCON_HOST: mc
    volumes:
      - ./data:/data:ro
      - ./mc-backups:/backups
    volumes_from:
      - mc:ro
