# A service that inspects the project's containers, and starts more on its network.
x-life:
  steps: [upgrade, down]
services:
  api:
    image: example/api
    container_name: ${COMPOSE_PROJECT_NAME}-api
  runner:
    image: example/runner
    volumes: ['/var/run/docker.sock:/var/run/docker.sock']
    tmpfs: [/run/lock, /tmp]
