services:
    homeassistant:
        container_name: homeassistant
        image: "ghcr.io/home-assistant/home-assistant:stable"
        volumes:
        - /PATH_TO_YOUR_CONFIG:/config
        - /run/dbus:/run/dbus:ro
        devices:
        - /dev/ttyUSB0:/dev/ttyUSB0
        - /dev/serial/by-id/usb-ITead_Sonoff-if00-port0:/dev/ttyACM0:rwm
        device_cgroup_rules: ["c 188:* rmw"]
        restart: unless-stopped
        privileged: true
        network_mode: host
    mosquitto:
        image: eclipse-mosquitto
        ports: [1883:1883, 9001:9001]
        volumes:
        - "./mosquitto:/mosquitto:rw"
        - mosquitto-data:/mosquitto/data
        -   /mosquitto/log
        user: "${UID:-1000}:${GID:-1000}"
    zigbee2mqtt:
        image: koenkk/zigbee2mqtt
        depends_on: [mosquitto]
        environment: [TZ]
        group_add:
        - dialout
volumes:
    mosquitto-data: null
