include:
  - path: ./infra/compose.yaml
    env_file: infra/.env
services:
  web:
    extends:
      file: common/services.yaml
      service: base
    image: web
    environment:
      - ROLE=web
    ports:
      - "8000:8000"
    depends_on:
      redis:
        condition: service_started
  worker:
    extends: web
    command: celery -A app worker -l info -Q "high priority,low"
    ports: !reset []
    environment:
      - ROLE=worker
