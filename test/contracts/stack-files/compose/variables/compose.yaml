services:
  app:
    image: ${REGISTRY:+$REGISTRY/}app:${TAG:-${FALLBACK:-latest}}
    environment:
      URL: $URL
      A: ${EMPTY:-default}
      B: ${EMPTY-default}
      C: ${EMPTY:+set}
      D: ${EMPTY+set}
      E: ${HOST:+yes}
      F: "${QUOTED}"
      H: ${HASH}
      I: ${COMMENT}
      J: "[${SPACED}]"
      K: ${DOLLAR}
      L: ${UNSET}
      M: $$HOME
      N: "{{.Node.Hostname}}"
    ports:
      - "${PORT:-8080}:80"
    mem_limit: ${MEM:-512m}
    privileged: ${PRIV:-false}
    deploy:
      replicas: ${REPLICAS:-2}
