version: "2.2"
services:
  setup:
    image: docker.elastic.co/elasticsearch/elasticsearch:${STACK_VERSION:-8.16.1}
    user: "0"
    command: >
      bash -c '
        if [ x$${ELASTIC_PASSWORD} == x ]; then
          echo "Set the ELASTIC_PASSWORD variable";
          exit 1;
        fi;
        until curl -s http://es01:9200 | grep -q "missing authentication credentials"; do sleep 30; done;
        echo "All done!";
      '
    environment: ["ELASTIC_PASSWORD=${DB_PASSWORD}"]
    depends_on:
      es01:
        condition: service_started
  es01:
    image: docker.elastic.co/elasticsearch/elasticsearch:${STACK_VERSION:-8.16.1}
    volumes: [esdata01:/usr/share/elasticsearch/data]
    ports: ["${ES_PORT:-9200}:9200"]
    environment:
      - node.name=es01
      - cluster.name=${CLUSTER_NAME:-docker-cluster}
      - bootstrap.memory_lock=true
      - xpack.license.self_generated.type=${LICENSE:-basic}
    mem_limit: ${MEM_LIMIT:-1073741824}
    ulimits:
      memlock:
        soft: -1
        hard: -1
  kibana:
    image: docker.elastic.co/kibana/kibana:${STACK_VERSION:-8.16.1}
    depends_on: { es01: { condition: service_started } }
    mem_limit: 1g
    ports: ["${KIBANA_PORT:-5601}:5601"]
volumes:
  esdata01:
    driver: local
