services:
  ollama:
    image: ollama/ollama
    volumes: [ollama:/root/.ollama]
    deploy:
      resources:
        reservations:
          devices:
            - driver: nvidia
              count: all
              capabilities: [gpu]
  webui:
    image: ghcr.io/open-webui/open-webui:main
    ports: ["${PORT-3000}:8080"]
    extra_hosts:
      - host.docker.internal:host-gateway
      - "db=10.0.0.7"
    environment:
      - 'OLLAMA_BASE_URL=http://ollama:11434'
      - 'WEBUI_SECRET_KEY='
    depends_on: [ollama]
    shm_size: '2gb'
  comfy:
    image: comfy
    gpus: all
    ipc: host
volumes:
  ollama: {}
