# Services with published ports, which call each other at the addresses that they announce.
x-life:
  steps: [upgrade, crash, reboot]
services:
  registry:
    image: example/eureka
    restart: always
    ports: ['${PORTS}0:8761']
  orders:
    image: example/orders
    restart: always
    ports: ['${PORTS}1:8080']
    depends_on: [registry]
