services:
  proxy:
    image: nginx
    networks:
      front:
        aliases: [www, static]
        priority: 1000
      back:
        ipv4_address: 10.5.0.6
        ipv6_address: fd00:5::6
        mac_address: 02:42:ac:11:00:02
  api:
    image: api
    hostname: api.local
    domainname: example.org
    networks: [back]
    dns_search: example.org
    dns_opt: [ndots:1]
networks:
  front:
    name: "${NET:-shared}"
    external: true
  back:
    driver: bridge
    internal: true
    enable_ipv6: true
    attachable: true
    driver_opts:
      com.docker.network.bridge.name: br-back
      com.docker.network.driver.mtu: 1450
    ipam:
      driver: default
      config:
        - subnet: 10.5.0.0/16
          ip_range: 10.5.1.0/24
          gateway: 10.5.0.1
          aux_addresses:
            printer: 10.5.0.9
        - subnet: fd00:5::/64
    labels: [com.example.tier=back]
