name: edge
services:
  traefik:
    image: traefik:v3.7
    command:
      - --providers.docker=true
      - --entrypoints.web.address=:80
      - --certificatesresolvers.le.acme.email=${EMAIL:-me@example.org}
    ports:
      - target: 80
        published: "80"
        protocol: tcp
        mode: host
      - name: https
        target: 443
        published: 443
        app_protocol: https
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - type: volume
        source: acme
        target: /acme
        volume:
          nocopy: true
  whoami:
    image: traefik/whoami
    labels:
      - traefik.enable=true
      - traefik.http.routers.whoami.rule=Host(`whoami.${DOMAIN:-example.org}`) && PathPrefix(`/`)
      - "traefik.http.middlewares.auth.basicauth.users=admin:$$apr1$$H6uskkkW$$IgXLP6ewTrSuBkTrqE8wj/"
      - "traefik.http.routers.whoami.middlewares=auth"
    deploy:
      replicas: 2
volumes:
  acme:
