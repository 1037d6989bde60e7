services:
  loki:
    image: grafana/loki:3.3.0
    command: -config.file=/etc/loki/local-config.yaml
    expose: [3100]
    networks: [monitoring]
  alloy:
    image: grafana/alloy:v1.5.0
    command: run --server.http.listen-addr=0.0.0.0:12345 /etc/alloy/config.alloy
    configs:
      - { source: alloy, target: /etc/alloy/config.alloy }
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    networks: [monitoring]
    depends_on: { loki: { condition: service_started, restart: true } }
  grafana:
    image: grafana/grafana-oss:${GRAFANA_TAG:-11.3.1}
    environment:
      - GF_PATHS_PROVISIONING=/etc/grafana/provisioning
      - GF_AUTH_ANONYMOUS_ENABLED=true
      - GF_AUTH_ANONYMOUS_ORG_ROLE=Admin
    entrypoint:
      - sh
      - -euc
      - |
        mkdir -p /etc/grafana/provisioning/datasources
        cat <<END > /etc/grafana/provisioning/datasources/ds.yaml
        apiVersion: 1
        datasources: [{ name: Loki, type: loki, access: proxy, url: "http://loki:3100", isDefault: true }]
        END
        /run.sh
    ports: ["3000:3000"]
    networks: [monitoring]
networks:
  monitoring:
configs:
  alloy: { file: ./files/config.alloy }
