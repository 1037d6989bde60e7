# The example of `npm start`: a web service with a published port, and a worker that talks to it by name.
name: demo
services:
  web:
    build: .
    init: true
    environment:
      NODE: "{{.Node.Hostname}}"
    ports:
      - "8080:80"
    deploy:
      replicas: 4
      resources:
        limits: { cpus: "0.50", memory: 64M, pids: 50 }
        reservations: { memory: 16M }
      restart_policy: { condition: any, delay: 1s }
      update_config: { parallelism: 1, order: start-first }
  worker:
    image: example/busybox:1
    init: true
    environment:
      NODE: "{{.Node.Hostname}}"
    command: [sh, /worker.sh]
    volumes:
      - ./worker.sh:/worker.sh:ro
    deploy:
      replicas: 1
      resources:
        limits: { memory: 32M }
      restart_policy: { condition: on-failure, delay: 2s, max_attempts: 10 }
      placement:
        constraints: [node.role == worker]
