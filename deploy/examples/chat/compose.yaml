services:
  web:
    build: .
    restart: unless-stopped
    ports: ["${PORT:-8080}:3000"]
    volumes:
      - data:/data
    healthcheck:
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/3000"]
      interval: 5s
      start_period: 1m
      # Requests wait while the only replica is replaced, so notice the new one early.
      start_interval: 500ms

volumes:
  data:
