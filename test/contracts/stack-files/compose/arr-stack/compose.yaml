x-common: &common
  restart: unless-stopped
  environment: &env
    PUID: ${PUID:?who owns the files}
    PGID: ${PGID}
    TZ: ${TZ:-Etc/UTC}
    UMASK: ${UMASK}
services:
  sonarr:
    <<: *common
    image: lscr.io/linuxserver/sonarr:latest
    volumes:
      - ${CONFIG}/sonarr:/config
      - ${DATA}:/data
    ports:
      - 8989:8989
  radarr:
    <<: *common
    image: lscr.io/linuxserver/radarr:${RADARR_TAG-latest}
    environment:
      <<: *env
      DOCKER_MODS: ghcr.io/themepark-dev/theme.park:radarr
    volumes:
      - ${CONFIG}/radarr:/config
      - ${DATA}:/data
    ports:
      - 7878:7878
  gluetun:
    image: qmcgaw/gluetun
    cap_add: [NET_ADMIN]
    devices:
      - /dev/net/tun:/dev/net/tun
    ports: ["8080:8080", "6881:6881", "6881:6881/udp"]
    environment:
      - VPN_SERVICE_PROVIDER=mullvad
      - WIREGUARD_PRIVATE_KEY=${WG_KEY:-}
      - SERVER_CITIES=Amsterdam,Zurich
  qbittorrent:
    <<: *common
    image: lscr.io/linuxserver/qbittorrent
    network_mode: service:gluetun
    depends_on:
      gluetun:
        condition: service_healthy
        restart: true
