services:
  backup:
    image: alpine
    entrypoint: /bin/sh -c
    command:
      - |
        while :; do
          tar czf /backup/$$(date +%F).tgz /data
          find /backup -mtime +$${KEEP:-7} -delete
          sleep 86400
        done
    environment:
      KEEP: 14
      EMPTY: ""
      NULLED: ~
      YES: yes
      NUM: 1e3
      BIG: 12345678901234567890
      DATE: "2026-01-02"
      OCT: 0o17
      T: "12:30:45"
      T2: 12:30
      PI: 3.10
      NEG: -0.0
    volumes: ["data:/data:ro", "~/backup:/backup", "/etc/localtime:/etc/localtime:ro"]
  once:
    image: "alpine:3.20"
    command: >
      sh -c "echo 'a b'   &&
             echo \"done\""
    restart: on-failure:5
    working_dir: /srv
    labels:
      com.example.n: 5
      com.example.b: true
      com.example.e:
volumes: {data: }
