services:
  db:
    image: postgres:16-alpine
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets:
      - db_password
      - source: cert
        target: server.crt
        uid: "70"
        gid: "70"
        mode: 0400
    configs:
      - pgconf
    user: 70:70
    group_add: [audio, 999]
    userns_mode: host
    stop_signal: SIGINT
    annotations: {com.example.a: x}
secrets:
  db_password:
    file: ./db_password.txt
  cert:
    external: true
    name: "prod-cert"
configs:
  pgconf:
    file: ./pg.conf
    name: pg-conf
