services:
  once:
    image: job
    restart: no
  mode:
    image: x
    privileged: yes
    secrets: [{source: s, mode: 0440}]
    ports: [8080:80, 2222:22]
    healthcheck: {test: ["NONE"]}
secrets: {s: {file: ./s}}
