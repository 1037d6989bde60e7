services:
  node-exporter:
    image: quay.io/prometheus/node-exporter:latest
    command:
      - '--path.rootfs=/host'
      - --collector.filesystem.mount-points-exclude=^/(sys|proc|dev|host|etc)($$|/)
    network_mode: host
    pid: host
    volumes:
      - '/:/host:ro,rslave'
    restart: unless-stopped
  cadvisor:
    image: gcr.io/cadvisor/cadvisor
    privileged: true
    devices:
      - /dev/kmsg
    volumes:
      - /:/rootfs:ro
      - /var/run:/var/run:rw
      - /sys:/sys:ro
    ports: ['8081:8080']
  grafana:
    image: grafana/grafana-oss
    user: "472"
    ports: [3000:3000]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana
      GF_INSTALL_PLUGINS: "grafana-clock-panel, grafana-simple-json-datasource"
      GF_USERS_ALLOW_SIGN_UP: false
      GF_SERVER_HTTP_PORT: 3000
      GF_QUOTA: 1.50
    secrets:
      - grafana
    configs:
      - source: datasource
        target: /etc/grafana/provisioning/datasources/ds.yaml
        mode: 0444
configs:
  datasource:
    content: |
      apiVersion: 1
      datasources:
        - name: prom
          url: http://${PROM:-prometheus}:9090
secrets:
  grafana:
    environment: GRAFANA_PASSWORD
