services:
  postgres:
    image: postgres:15-alpine
    restart: always
    environment: { PGDATA: /var/lib/postgresql/data/pgdata }
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U $${POSTGRES_USER} -d $${POSTGRES_DB}"]
      interval: 5s
      timeout: 5s
      retries: 5
