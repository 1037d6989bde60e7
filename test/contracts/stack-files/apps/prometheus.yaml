version: "3.7"
x-logging: &logging
  driver: json-file
  options: { max-size: 10m, max-file: 3 }
services:
  prometheus:
    image: prom/prometheus:v3.0.1
    command:
      - '--config.file=/etc/prometheus/prometheus.yml'
      - '--storage.tsdb.retention.time=30d'
      - '--web.enable-lifecycle'
    user: root
    ports: [ "9090:9090" ]
    configs:
      - source: prometheus
        target: /etc/prometheus/prometheus.yml
        mode: 0444
    volumes: [ "data:/prometheus" ]
    logging: *logging
    healthcheck:
      test: ["CMD", "wget", "-qO-", "http://127.0.0.1:9090/-/healthy"]
      interval: 15s
      timeout: 3s
      retries: 5
  node-exporter:
    image: prom/node-exporter:v1.8.2
    command: ['--path.rootfs=/host', '--collector.filesystem.mount-points-exclude=^/(sys|proc|dev|host|etc)($$|/)']
    environment: [ 'NODE_ID={{.Node.ID}}' ]
    hostname: "{{.Node.Hostname}}"
    volumes: [ "/:/host:ro,rslave" ]
    logging: *logging
    deploy: { mode: global }
  cadvisor:
    image: gcr.io/cadvisor/cadvisor:v0.49.1
    volumes:
      - /:/rootfs:ro
      - /var/run:/var/run:ro
      - /sys:/sys:ro
      - /dev/disk/:/dev/disk:ro
    logging: *logging
    deploy:
      mode: global
      resources:
        limits: { cpus: '0.50', memory: 256M }
        reservations: { memory: 64M }
configs:
  prometheus: { file: ./files/prometheus.yml }
volumes: { data: {} }
