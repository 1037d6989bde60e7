version: "2.4"
services:
  postgres:
    image: postgres:${POSTGRES_IMAGE_TAG:-13-alpine}
    restart: unless-stopped
    security_opt:
      - no-new-privileges:true
    pids_limit: 100
    read_only: true
    tmpfs:
      - /tmp
      - /var/run/postgresql
    volumes:
      - ${POSTGRES_DATA_PATH:-./volumes/db}:/var/lib/postgresql/data
    environment:
      - TZ
      - POSTGRES_USER=mmuser
      - POSTGRES_PASSWORD=${DB_PASSWORD}
      - POSTGRES_DB=mattermost
  mattermost:
    depends_on:
      - postgres
    image: mattermost/mattermost-enterprise-edition:${MATTERMOST_IMAGE_TAG:-9.11}
    restart: unless-stopped
    security_opt: ["no-new-privileges:true"]
    pids_limit: 200
    read_only: false
    tmpfs: [/tmp]
    ports:
      - ${APP_PORT:-8065}:8065
      - ${CALLS_PORT:-8443}:${CALLS_PORT:-8443}/udp
      - ${CALLS_PORT:-8443}:${CALLS_PORT:-8443}/tcp
    volumes:
      - ./volumes/app/mattermost/config:/mattermost/config:rw
      - ./volumes/app/mattermost/data:/mattermost/data:rw
    environment:
      - TZ
      - MM_SQLSETTINGS_DRIVERNAME=postgres
      - MM_SERVICESETTINGS_SITEURL=https://${DOMAIN}
