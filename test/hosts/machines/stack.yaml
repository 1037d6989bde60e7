# A web service with a published port, and a worker that talks to it by name.
version: "3.9"
services:
  web:
    image: example/web:1
    environment:
      NODE: "{{.Node.Hostname}}"
    command: ["sh", "-c", "echo \"hello from $$HOSTNAME on $$NODE\" > /www/index.html; exec httpd -f -p 80 -h /www"]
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
    image: example/worker:1
    environment:
      NODE: "{{.Node.Hostname}}"
    command: ["sh", "-c", "while true; do echo \"worker on $$NODE got an answer: $$(printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 web 80 | sed -n 's/hello from \\(.*\\) on \\(.*\\)/\\1 from \\2/p')\"; sleep 1; done"]
    deploy:
      replicas: 1
      resources:
        limits: { memory: 32M }
      restart_policy: { condition: on-failure, delay: 2s, max_attempts: 10 }
      placement:
        constraints: [node.role == worker]
