version: '3'
services:
  homeassistant:
    container_name: homeassistant
    image: "ghcr.io/home-assistant/home-assistant:stable"
    volumes:
      - ./config:/config
      - /etc/localtime:/etc/localtime:ro
      - /run/dbus:/run/dbus:ro
    restart: unless-stopped
    privileged: true
    network_mode: host
  mosquitto:
    image: eclipse-mosquitto:2
    ports: [1883:1883, "9001:9001"]
    volumes: [mosquitto:/mosquitto/data]
    command: mosquitto -c /mosquitto-no-auth.conf
volumes: { mosquitto: {} }
