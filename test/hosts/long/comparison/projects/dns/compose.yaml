# A server with only a UDP port.
x-life:
  steps: [unchanged]
services:
  dns:
    image: example/dns
    restart: always
    ports: ['${PORTS}0:53/udp']
