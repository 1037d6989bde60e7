include:
  - files/postgres.yaml
services:
  wiki:
    image: ghcr.io/requarks/wiki:2
    depends_on: [postgres]
    environment:
      DB_TYPE: postgres
      DB_HOST: postgres
      DB_PORT: 5432
      DB_USER: wikijs
      DB_PASS_FILE: /run/secrets/db
      DB_NAME: wiki
    secrets: [{ source: db, uid: "1000", mode: "0400" }]
    restart: unless-stopped
    ports:
      - name: web
        target: 3000
        published: "80"
        app_protocol: http
secrets:
  db:
    environment: DB_PASSWORD
