services:
  jellyfin:
    image: jellyfin/jellyfin
    container_name: jellyfin
    user: "1000:1000"
    network_mode: 'host'
    group_add: ["105"]
    devices:
      - /dev/dri/renderD128:/dev/dri/renderD128
    volumes:
      - /srv/jellyfin/config:/config
      - type: bind
        source: /srv/media
        target: /media
        read_only: true
        bind: { create_host_path: false }
    tmpfs: /cache:size=2g
    restart: 'unless-stopped'
    environment:
      - JELLYFIN_PublishedServerUrl=http://example.com
    extra_hosts:
      - 'host.docker.internal:host-gateway'
