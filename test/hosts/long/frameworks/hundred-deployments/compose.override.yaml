# Uploads go to the database, so that the replicas have no data and can move. The updates are as quick as they can be.
services:
  web:
    volumes: !reset []
    environment: { DJANGO_SETTINGS_MODULE: config.without_volume }
    deploy:
      update_config: { parallelism: 0, monitor: 1s }
volumes:
  uploads: !reset null
