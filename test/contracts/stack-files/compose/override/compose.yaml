services:
  web:
    image: example/my_web_app:latest
    command: npm start
    depends_on: [db, cache]
    environment:
      - PRODUCTION=true
      - LOG=info
    ports: ["80:80"]
    volumes: ["data:/data", "./config:/config:ro"]
    labels: {tier: web}
    healthcheck: {test: [CMD, curl, -f, http://localhost], retries: 3}
  db:
    image: postgres:latest
  cache:
    image: redis:latest
volumes: {data: {}}
