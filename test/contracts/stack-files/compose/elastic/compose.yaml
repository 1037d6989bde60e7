version: "2.4"
services:
  elasticsearch:
    image: docker.elastic.co/elasticsearch/elasticsearch:7.17.0
    environment:
      - discovery.type=single-node
      - "ES_JAVA_OPTS=-Xms512m -Xmx512m"
      - bootstrap.memory_lock=true
    ulimits: {memlock: {soft: -1, hard: -1}}
    mem_limit: 1073741824
    mem_reservation: 512m
    cpu_shares: 512
    cpu_percent: 50
    oom_kill_disable: true
    oom_score_adj: -500
    volumes: [esdata:/usr/share/elasticsearch/data]
  kibana:
    image: docker.elastic.co/kibana/kibana:7.17.0
    depends_on:
      elasticsearch: {condition: service_healthy}
    scale: 1
    blkio_config:
      weight: 300
      device_read_bps:
        - path: /dev/sda
          rate: '12mb'
volumes:
  esdata:
    driver: local
    driver_opts: {type: nfs, o: "addr=10.0.0.1,rw,nfsvers=4", device: ":/exports/es"}
