version: "3.9"
services:
  traefik:
    image: traefik:v3.2
    command:
      - --providers.swarm.endpoint=unix:///var/run/docker.sock
      - --providers.swarm.exposedByDefault=false
      - --entryPoints.web.address=:80
      - --entryPoints.websecure.address=:443
      - --certificatesResolvers.letsencrypt.acme.email=${ACME_EMAIL:-admin@example.com}
      - --certificatesResolvers.letsencrypt.acme.storage=/certificates/acme.json
      - --certificatesResolvers.letsencrypt.acme.tlsChallenge=true
    ports:
      - { target: 80, published: 80, mode: host }
      - { target: 443, published: 443, mode: host }
      - target: 443
        published: 443
        protocol: udp
        mode: host
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - certificates:/certificates
    networks: [proxy]
    deploy:
      placement: { constraints: ["node.role == manager"] }
      labels:
        - traefik.enable=true
        - traefik.http.routers.api.rule=Host(`traefik.example.com`)
        - traefik.http.routers.api.service=api@internal
        - traefik.http.routers.api.middlewares=auth
        - traefik.http.middlewares.auth.basicauth.users=admin:$$2y$$05$$abcdefghijklmnopqrstuv
        - traefik.http.services.api.loadbalancer.server.port=8080
  whoami:
    image: traefik/whoami
    networks: [proxy]
    deploy:
      labels:
        traefik.enable: "true"
        traefik.http.routers.whoami.rule: Host(`whoami.example.com`) && PathPrefix(`/`)
        traefik.http.services.whoami.loadbalancer.server.port: 80
networks:
  proxy:
    driver: overlay
    attachable: true
volumes:
  certificates:
