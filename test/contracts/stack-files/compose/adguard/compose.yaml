services:
  adguardhome:
    image: adguard/adguardhome
    container_name: adguardhome
    restart: unless-stopped
    volumes:
      - ./work:/opt/adguardhome/work
      - ./conf:/opt/adguardhome/conf
    ports:
      - 53:53/tcp
      - 53:53/udp
      - 67:67/udp
      - "127.0.0.1:3000:3000/tcp"
      - 192.168.1.5:443:443
      - 853:853/tcp
    cap_add:
      - NET_ADMIN
    dns:
      - 127.0.0.1
      - 9.9.9.9
    sysctls:
      - net.ipv4.ip_unprivileged_port_start=53
    networks:
      lan:
        ipv4_address: 172.31.0.5
networks:
  lan:
    ipam:
      config:
        - subnet: 172.31.0.0/24
          gateway: 172.31.0.1
