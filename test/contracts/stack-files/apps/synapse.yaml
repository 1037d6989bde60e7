version: '3'
services:
  synapse:
    image: docker.io/matrixdotorg/synapse:latest
    restart: unless-stopped
    environment:
      - SYNAPSE_CONFIG_PATH=/data/homeserver.yaml
      - UID=991
    volumes:
      - ./files:/data
    depends_on:
      - db
    ports:
      - 8448:8448/tcp
    labels:
      - "traefik.http.routers.https-synapse.rule=Host(`my.matrix.host`)"
  db:
    image: docker.io/postgres:15-alpine
    environment:
      - POSTGRES_USER=synapse
      - POSTGRES_PASSWORD=changeme
      - POSTGRES_INITDB_ARGS=--encoding=UTF-8 --lc-collate=C --lc-ctype=C
    volumes:
      - ./schemas:/var/lib/postgresql/data
