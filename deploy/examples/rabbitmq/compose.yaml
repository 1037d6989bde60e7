services:
  web:
    build: .
    restart: unless-stopped
    ports: ["${PORT:-8080}:8000"]
    environment:
      BROKER_HOST: broker
      BROKER_USER: app
      BROKER_PASSWORD: ${PASSWORD:?set it in .env}
    healthcheck:
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/8000"]
      interval: 5s
      start_period: 1m
    depends_on:
      broker: { condition: service_healthy }

  broker:
    image: rabbitmq:4
    # RabbitMQ names its data folder after the host. Shoal keeps that name anyway; Compose needs this line.
    hostname: rabbit
    restart: unless-stopped
    environment:
      RABBITMQ_DEFAULT_USER: app
      RABBITMQ_DEFAULT_PASS: ${PASSWORD:?set it in .env}
    volumes:
      - data:/var/lib/rabbitmq
    healthcheck:
      # The port opens last. rabbitmq-diagnostics would start an Erlang runtime for each check.
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/5672"]
      interval: 5s
      start_period: 2m
    stop_grace_period: 1m

volumes:
  data:
